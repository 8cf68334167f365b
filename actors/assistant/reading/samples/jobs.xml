<?xml version="1.0" encoding="UTF-8"?>
<?mso-application progid="Excel.Sheet"?>
<!-- LibreOffice saved this workbook as jobs.xlsx, jobs.xls, jobs.ods and, without "Save cell content as shown", jobs.csv.
     It ignores that the second sheet is hidden: hide the sheet again before you save. -->
<Workbook xmlns="urn:schemas-microsoft-com:office:spreadsheet" xmlns:ss="urn:schemas-microsoft-com:office:spreadsheet">
<Styles>
  <Style ss:ID="Default" ss:Name="Normal"/>
  <Style ss:ID="day"><NumberFormat ss:Format="dd/mm/yy"/></Style>
  <Style ss:ID="whole"><NumberFormat ss:Format="0"/></Style>
  <Style ss:ID="money"><NumberFormat ss:Format="#,##0.00;[Red]#,##0.00"/></Style>
  <Style ss:ID="hours"><NumberFormat ss:Format="[h]:mm"/></Style>
  <Style ss:ID="share"><NumberFormat ss:Format="0%"/></Style>
</Styles>
<Worksheet ss:Name="Jobs"><Table>
<Row>
  <Cell><Data ss:Type="String">Job</Data></Cell>
  <Cell><Data ss:Type="String">Date</Data></Cell>
  <Cell><Data ss:Type="String">Tons</Data></Cell>
  <Cell><Data ss:Type="String">Amount</Data></Cell>
  <Cell><Data ss:Type="String">Time</Data></Cell>
  <Cell><Data ss:Type="String">Discount</Data></Cell>
</Row>
<Row>
  <Cell><Data ss:Type="String">Dredging</Data></Cell>
  <Cell ss:StyleID="day"><Data ss:Type="DateTime">2026-03-04T00:00:00.000</Data></Cell>
  <Cell ss:StyleID="whole"><Data ss:Type="Number">1.4</Data></Cell>
  <Cell ss:StyleID="money"><Data ss:Type="Number">1200.5</Data></Cell>
  <Cell ss:StyleID="hours"><Data ss:Type="Number">1.5625</Data></Cell>
  <Cell ss:StyleID="share"><Data ss:Type="Number">0.125</Data></Cell>
</Row>
<Row>
  <Cell><Data ss:Type="String">Refund</Data></Cell>
  <Cell ss:StyleID="day"><Data ss:Type="DateTime">2026-03-09T00:00:00.000</Data></Cell>
  <Cell ss:StyleID="whole"><Data ss:Type="Number">2.4</Data></Cell>
  <Cell ss:StyleID="money"><Data ss:Type="Number">-300.25</Data></Cell>
  <Cell ss:StyleID="hours"><Data ss:Type="Number">1.71875</Data></Cell>
  <Cell ss:StyleID="share"><Data ss:Type="Number">0.05</Data></Cell>
</Row>
<Row>
  <Cell><Data ss:Type="String">Välisumma</Data></Cell>
  <Cell/>
  <Cell ss:StyleID="whole" ss:Formula="=SUBTOTAL(9,R[-2]C:R[-1]C)"><Data ss:Type="Number">3.8</Data></Cell>
  <Cell ss:StyleID="money" ss:Formula="=SUBTOTAL(9,R[-2]C:R[-1]C)"><Data ss:Type="Number">900.25</Data></Cell>
  <Cell ss:StyleID="hours" ss:Formula="=SUBTOTAL(9,R[-2]C:R[-1]C)"><Data ss:Type="Number">3.28125</Data></Cell>
</Row>
<Row>
  <Cell><Data ss:Type="String">Painting</Data></Cell>
  <Cell ss:StyleID="day"><Data ss:Type="DateTime">2026-04-01T00:00:00.000</Data></Cell>
  <Cell ss:StyleID="whole"><Data ss:Type="Number">3.4</Data></Cell>
  <Cell ss:StyleID="money"><Data ss:Type="Number">2000</Data></Cell>
  <Cell ss:StyleID="hours"><Data ss:Type="Number">1.6875</Data></Cell>
  <Cell ss:StyleID="share"><Data ss:Type="Number">0.1</Data></Cell>
</Row>
<Row>
  <Cell><Data ss:Type="String">Towing</Data></Cell>
  <Cell ss:StyleID="day"><Data ss:Type="DateTime">2026-04-13T00:00:00.000</Data></Cell>
  <Cell ss:StyleID="whole"><Data ss:Type="Number">4.4</Data></Cell>
  <Cell ss:StyleID="money"><Data ss:Type="Number">99.75</Data></Cell>
  <Cell ss:StyleID="hours"><Data ss:Type="Number">1.03125</Data></Cell>
  <Cell ss:StyleID="share"><Data ss:Type="Number">0.025</Data></Cell>
</Row>
<Row>
  <Cell><Data ss:Type="String">Yhteensä</Data></Cell>
  <Cell/>
  <Cell ss:StyleID="whole" ss:Formula="=SUBTOTAL(9,R[-5]C:R[-1]C)"><Data ss:Type="Number">11.6</Data></Cell>
  <Cell ss:StyleID="money" ss:Formula="=SUBTOTAL(9,R[-5]C:R[-1]C)"><Data ss:Type="Number">3000</Data></Cell>
  <Cell ss:StyleID="hours" ss:Formula="=SUBTOTAL(9,R[-5]C:R[-1]C)"><Data ss:Type="Number">6</Data></Cell>
</Row>
</Table></Worksheet>
<Worksheet ss:Name="Draft"><Table>
<Row>
  <Cell><Data ss:Type="String">Job</Data></Cell>
  <Cell><Data ss:Type="String">Date</Data></Cell>
  <Cell><Data ss:Type="String">Tons</Data></Cell>
  <Cell><Data ss:Type="String">Amount</Data></Cell>
  <Cell><Data ss:Type="String">Time</Data></Cell>
  <Cell><Data ss:Type="String">Discount</Data></Cell>
</Row>
<Row>
  <Cell><Data ss:Type="String">Dredging</Data></Cell>
  <Cell ss:StyleID="day"><Data ss:Type="DateTime">2025-03-04T00:00:00.000</Data></Cell>
  <Cell ss:StyleID="whole"><Data ss:Type="Number">9</Data></Cell>
  <Cell ss:StyleID="money"><Data ss:Type="Number">980</Data></Cell>
  <Cell ss:StyleID="hours"><Data ss:Type="Number">0.5</Data></Cell>
  <Cell ss:StyleID="share"><Data ss:Type="Number">0.5</Data></Cell>
</Row>
</Table>
<WorksheetOptions xmlns="urn:schemas-microsoft-com:office:excel"><Visible>SheetHidden</Visible></WorksheetOptions></Worksheet>
</Workbook>
