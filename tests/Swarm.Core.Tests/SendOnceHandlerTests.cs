// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class SendOnceHandlerTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Send_ResponseIsLost_ArrivesOnce(bool isPooled, bool expectsContinue)
    {
        await using var server = new DroppingServer();
        using var http = new HttpClient(new SendOnceHandler(CreateSockets()));

        foreach (string method in DroppingServer.Methods)
        {
            if (isPooled)
            {
                await http.GetStringAsync($"http://127.0.0.1:{server.Port}/", Cancel);
            }

            await LoseResponseAsync(http, server, method, expectsContinue);
        }

        Assert.Equal(DroppingServer.Methods, server.Dropped);
    }

    // If this fails, .NET has changed, and the handler may no longer be needed.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Send_WithoutTheHandler_ArrivesFourTimes(bool expectsContinue)
    {
        await using var server = new DroppingServer();
        using var http = new HttpClient(CreateSockets());

        await LoseResponseAsync(http, server, "POST", expectsContinue);

        Assert.Equal(4, server.Dropped.Count);
    }

    // Some WebSocket servers reject a handshake with a Content-Length header.
    [Theory]
    [InlineData("GET")]
    [InlineData("HEAD")]
    [InlineData("CONNECT")]
    public void PreventResend_RepeatableRequest_AddsNoContent(string method)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), "http://web");

        SendOnceHandler.PreventResend(request);

        Assert.Null(request.Content);
    }

    private static SocketsHttpHandler CreateSockets() => new() { UseProxy = false, Expect100ContinueTimeout = TestLimits.Hang };

    private static async Task LoseResponseAsync(HttpClient http, DroppingServer server, string method, bool expectsContinue)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), $"http://127.0.0.1:{server.Port}/{method}");
        if (expectsContinue)
        {
            request.Content = new StringContent("{}");
            request.Headers.ExpectContinue = true;
        }

        await Assert.ThrowsAsync<HttpRequestException>(() => http.SendAsync(request, Cancel));
    }
}
