"""A shop over gRPC, with server reflection and health checks.

    shop.py PORT [CERTIFICATE KEY]

Prints "listening" when it is ready. Orders are in memory.
"""

import sys
import threading
import time
from concurrent import futures

import grpc
from google.protobuf import any_pb2, empty_pb2, struct_pb2, timestamp_pb2, wrappers_pb2
from grpc_health.v1 import health, health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection

shop, services = grpc.protos_and_services("shop.proto")

# Calls that run at the same time; streams and waits among them.
WORKERS_MAX = 128
CODES = {code.value[0]: code for code in grpc.StatusCode}


class Orders(services.OrdersServicer):
    def __init__(self):
        self.lock = threading.Lock()
        self.orders = {1: shop.Order(id=1, customer="Ada", state="OPEN", items={"pear": 2})}
        self.last_id = 1

    def find(self, number, context):
        if number not in self.orders:
            context.abort(grpc.StatusCode.NOT_FOUND, f"no order {number}")
        return self.orders[number]

    def GetOrder(self, request, context):
        return self.find(request.id, context)

    def ListOrders(self, request, context):
        with self.lock:
            orders = [order for order in self.orders.values() if request.state in (0, order.state)]
        return shop.ListOrdersResponse(orders=orders[: request.limit or None])

    def CreateOrder(self, request, context):
        if not request.customer:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "customer is missing")
        with self.lock:
            self.last_id += 1
            order = shop.Order(id=self.last_id, state="OPEN")
            order.MergeFrom(shop.Order(customer=request.customer, items=request.items))
            self.orders[order.id] = order
        return order

    def UpdateOrder(self, request, context):
        order = self.find(request.order.id, context)
        with self.lock:
            request.mask.MergeMessage(request.order, order, replace_message_field=True)
        return order

    def CancelOrder(self, request, context):
        order = self.find(request.id, context)
        order.state = shop.CANCELLED
        return order

    def DeleteOrder(self, request, context):
        with self.lock:
            self.orders.pop(request.id, None)
        return empty_pb2.Empty()

    def CountOrders(self, request, context):
        return wrappers_pb2.Int64Value(value=len(self.orders))

    def ExportOrders(self, request, context):
        for number in range(1, request.count + 1):
            yield shop.Order(id=number, customer="Ada")
            time.sleep(request.pause.ToTimedelta().total_seconds())
        if request.fails:
            context.abort(grpc.StatusCode.DATA_LOSS, "the rest is lost")

    def WatchOrders(self, request, context):
        yield self.orders[1]
        ended = threading.Event()
        context.add_callback(ended.set)
        ended.wait()


class Stock(services.StockServicer):
    def __init__(self):
        self.pieces = {"pear": 5}

    def SetItems(self, request, context):
        self.pieces.update(request.pieces)
        return shop.Items(pieces=self.pieces)

    def CountItem(self, request, context):
        return wrappers_pb2.UInt32Value(value=self.pieces.get(request.value, 0))

    def FindItems(self, request, context):
        return shop.Items(pieces={name: count for name, count in self.pieces.items() if request.value in name})

    def GetCategories(self, request, context):
        category = shop.Category(name="leaf")
        for _ in range(request.value):
            category = shop.Category(name="branch", parts=[category])
        return category


class Diagnostics(services.DiagnosticsServicer):
    def __init__(self, healthy):
        self.healthy = healthy
        self.cancelled = 0

    def Echo(self, request, context):
        if request.text.startswith("type."):
            request.any.CopyFrom(any_pb2.Any(type_url=request.text, value=health_pb2.HealthCheckRequest(service="x").SerializeToString()))
        return request

    def Fail(self, request, context):
        if request.field:
            fields = [shop.WrongFields.Field(field=request.field, description="wrong")]
            detail = any_pb2.Any(
                type_url="type.googleapis.com/google.rpc.BadRequest",
                value=shop.WrongFields(fields=fields).SerializeToString(),
            )
            status = shop.ErrorStatus(code=request.code, message=request.message, details=[detail])
            context.set_trailing_metadata((("grpc-status-details-bin", status.SerializeToString()),))
        context.abort(CODES[request.code], request.message)

    def Wait(self, request, context):
        ended = threading.Event()
        context.add_callback(ended.set)
        if ended.wait(request.ToTimedelta().total_seconds()):
            self.cancelled += 1
        return empty_pb2.Empty()

    def CountCancelled(self, request, context):
        return wrappers_pb2.Int32Value(value=self.cancelled)

    def GetMetadata(self, request, context):
        metadata = struct_pb2.Struct()
        metadata.update({key: value for key, value in context.invocation_metadata() if isinstance(value, str)})
        metadata["seconds left"] = context.time_remaining()
        return metadata

    def GetBytes(self, request, context):
        return wrappers_pb2.BytesValue(value=bytes(request.value))

    def GetTime(self, request, context):
        return timestamp_pb2.Timestamp(seconds=1_000_000_000)

    def GetValues(self, request, context):
        values = struct_pb2.ListValue()
        values.extend([1, "two", None])
        return values

    def SetServing(self, request, context):
        status = health_pb2.HealthCheckResponse.SERVING if request.value else health_pb2.HealthCheckResponse.NOT_SERVING
        self.healthy.set("", status)
        return empty_pb2.Empty()


def main(port, certificate=None, key=None):
    server = grpc.server(
        futures.ThreadPoolExecutor(WORKERS_MAX),
        compression=grpc.Compression.Deflate if certificate else grpc.Compression.Gzip,
        options=[("grpc.so_reuseport", 0), ("grpc.max_send_message_length", -1)],
    )
    healthy = health.HealthServicer()
    services.add_OrdersServicer_to_server(Orders(), server)
    services.add_StockServicer_to_server(Stock(), server)
    services.add_DiagnosticsServicer_to_server(Diagnostics(healthy), server)
    health_pb2_grpc.add_HealthServicer_to_server(healthy, server)
    names = [service.full_name for service in shop.DESCRIPTOR.services_by_name.values()]
    reflection.enable_server_reflection([*names, health.SERVICE_NAME, reflection.SERVICE_NAME], server)
    address = f"127.0.0.1:{port}"
    if certificate:
        with open(certificate, "rb") as chain, open(key, "rb") as secret:
            credentials = grpc.ssl_server_credentials([(secret.read(), chain.read())])
        server.add_secure_port(address, credentials)
    else:
        server.add_insecure_port(address)
    server.start()
    print("listening", flush=True)
    server.wait_for_termination()


main(*sys.argv[1:])
