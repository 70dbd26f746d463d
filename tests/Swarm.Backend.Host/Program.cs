// SPDX-License-Identifier: Apache-2.0
using System.Net.WebSockets;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder([
    "--urls",
    "http://127.0.0.1:0",
    "--hostBuilder:reloadConfigOnChange=false",
]);
builder.Logging.ClearProviders();
WebApplication app = builder.Build();
app.UseWebSockets();
app.MapGet("/", static () => $"task {Environment.ProcessId}\n");
app.MapGet("/download", static async (HttpResponse response, CancellationToken aborted) =>
{
    byte[] part = new byte[16 * 1024];
    while (!aborted.IsCancellationRequested)
    {
        await response.Body.WriteAsync(part, aborted);
    }
});
app.Map("/echo", static async context =>
{
    using WebSocket socket = await context.WebSockets.AcceptWebSocketAsync();
    byte[] message = new byte[1];
    while (await socket.ReceiveAsync(message, context.RequestAborted) is { CloseStatus: null })
    {
        await socket.SendAsync(message, WebSocketMessageType.Binary, endOfMessage: true, context.RequestAborted);
    }
});
await app.StartAsync();
await File.WriteAllTextAsync(Environment.GetEnvironmentVariable("SWARM_PORTS_FILE")!, $"http tcp {new Uri(app.Urls.Single()).Port}\n");
await app.WaitForShutdownAsync();
