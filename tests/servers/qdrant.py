"""A Qdrant server as far as Troupe asks one: the official protocol over Qdrant's own engine, both from PyPI.

    qdrant.py FOLDER PORT KEY

Points are kept in FOLDER. It says "listening" when it does, and refuses requests without KEY.
"""

import json
import shutil
import sys
import threading
from concurrent import futures
from pathlib import Path

import grpc
import qdrant_edge as edge
from qdrant_client import grpc as protocol
from qdrant_client.grpc import (
    collections_service_pb2_grpc as collections_service,
    points_service_pb2_grpc as points_service,
)


def point_id(of):
    return of.uuid if of.HasField("uuid") else of.num


def condition(of):
    if of.HasField("has_id"):
        return edge.HasIdCondition({point_id(one) for one in of.has_id.has_id})
    wanted = of.field.match
    any_of = list(wanted.integers.integers) if wanted.HasField("integers") else [wanted.integer]
    return edge.FieldCondition(of.field.key, match=edge.MatchAny(any_of))


def all_of(given):
    if given.should or given.must_not:
        raise ValueError("only conditions that must hold are known here")
    return edge.Filter(must=[condition(one) for one in given.must])


def point(of):
    vector = of.vectors.vector
    payload = {name: getattr(value, value.WhichOneof("kind")) for name, value in of.payload.items()}
    return edge.Point(point_id(of.id), list(vector.dense.data or vector.data), payload)


def query(of):
    nearest = of.query.nearest.dense.data
    request = edge.Query.Nearest(list(nearest))
    return edge.QueryRequest(limit=of.limit, query=request, filter=all_of(of.filter))


class Server(collections_service.CollectionsServicer, points_service.PointsServicer):
    """Its collections by name."""

    def __init__(self, folder):
        self.folder = folder
        self.shards = {one.name: edge.EdgeShard.load(str(one)) for one in folder.iterdir()}
        self.lock = threading.Lock()

    def shard(self, name, context):
        if name not in self.shards:
            context.abort(grpc.StatusCode.NOT_FOUND, f"Not found: Collection `{name}` doesn't exist!")
        return self.shards[name]

    def update(self, request, context, operation):
        with self.lock:
            shard = self.shard(request.collection_name, context)
            try:
                shard.update(operation)
            except Exception as error:
                context.abort(grpc.StatusCode.INVALID_ARGUMENT, str(error))
        return protocol.PointsOperationResponse(
            result=protocol.UpdateResult(operation_id=0, status=protocol.UpdateStatus.Completed)
        )

    def CollectionExists(self, request, context):
        exists = request.collection_name in self.shards
        return protocol.CollectionExistsResponse(result=protocol.CollectionExists(exists=exists))

    def Get(self, request, context):
        shard = self.shard(request.collection_name, context)
        kept = json.loads((self.folder / request.collection_name / "edge_config.json").read_text())
        params = protocol.VectorsConfig(params=protocol.VectorParams(size=kept["vectors"][""]["size"]))
        config = protocol.CollectionConfig(params=protocol.CollectionParams(vectors_config=params))
        integer = protocol.PayloadSchemaInfo(data_type=protocol.PayloadSchemaType.Integer)
        indexes = dict.fromkeys(shard.info().payload_schema, integer)
        return protocol.GetCollectionInfoResponse(result=protocol.CollectionInfo(config=config, payload_schema=indexes))

    def Create(self, request, context):
        params = request.vectors_config.params
        assert params.distance == protocol.Distance.Cosine
        vectors = edge.EdgeVectorParams(size=params.size, distance=edge.Distance.Cosine)
        folder = self.folder / request.collection_name
        self.shards[request.collection_name] = edge.EdgeShard.create(str(folder), edge.EdgeConfig(vectors=vectors))
        return protocol.CollectionOperationResponse(result=True)

    def CreateFieldIndex(self, request, context):
        assert request.field_type == protocol.FieldType.FieldTypeInteger
        index = edge.UpdateOperation.create_field_index(request.field_name, edge.PayloadSchemaType.Integer)
        return self.update(request, context, index)

    def Upsert(self, request, context):
        return self.update(request, context, edge.UpdateOperation.upsert_points([point(one) for one in request.points]))

    def Delete(self, request, context):
        if isinstance(request, protocol.DeleteCollection):
            del self.shards[request.collection_name]
            shutil.rmtree(self.folder / request.collection_name)
            return protocol.CollectionOperationResponse(result=True)
        removed = edge.UpdateOperation.delete_points_by_filter(all_of(request.points.filter))
        return self.update(request, context, removed)

    def Count(self, request, context):
        shard = self.shard(request.collection_name, context)
        count = shard.count(edge.CountRequest(exact=True))
        return protocol.CountResponse(result=protocol.CountResult(count=count))

    def Scroll(self, request, context):
        shard = self.shard(request.collection_name, context)
        offset = point_id(request.offset) if request.HasField("offset") else None
        records, following = shard.scroll(edge.ScrollRequest(offset, request.limit, all_of(request.filter)))
        answer = protocol.ScrollResponse(
            result=[protocol.RetrievedPoint(id=protocol.PointId(uuid=str(record.id))) for record in records]
        )
        if following is not None:
            answer.next_page_offset.uuid = str(following)
        return answer

    def QueryBatch(self, request, context):
        shard = self.shard(request.collection_name, context)
        answers = [shard.query(query(one)) for one in request.query_points]
        found = lambda one: protocol.ScoredPoint(id=protocol.PointId(uuid=str(one.id)), score=one.score)
        return protocol.QueryBatchResponse(
            result=[protocol.BatchResult(result=[found(one) for one in answer]) for answer in answers]
        )


class KnowsKey(grpc.ServerInterceptor):
    """Refuses requests without the key."""

    def __init__(self, key):
        self.expected = ("api-key", key)
        refuse = lambda _, context: context.abort(grpc.StatusCode.UNAUTHENTICATED, "Must provide an API key")
        self.refusal = grpc.unary_unary_rpc_method_handler(refuse)

    def intercept_service(self, continuation, details):
        return continuation(details) if self.expected in details.invocation_metadata else self.refusal


def main(folder, port, key):
    folder = Path(folder)
    folder.mkdir(parents=True, exist_ok=True)
    server = grpc.server(futures.ThreadPoolExecutor(4), interceptors=[KnowsKey(key)])
    service = Server(folder)
    collections_service.add_CollectionsServicer_to_server(service, server)
    points_service.add_PointsServicer_to_server(service, server)
    server.add_insecure_port(f"127.0.0.1:{port}")
    server.start()
    print("listening", flush=True)
    server.wait_for_termination()


if __name__ == "__main__":
    main(*sys.argv[1:])
