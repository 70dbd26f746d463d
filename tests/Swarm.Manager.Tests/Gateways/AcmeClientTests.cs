// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;
using Microsoft.Extensions.Time.Testing;

namespace Swarm.Manager.Tests.Gateways;

/// <summary>Tests failures that pebble cannot produce. The end-to-end tests use pebble.</summary>
public sealed class AcmeClientTests : IDisposable
{
    private readonly string _url = $"http://127.0.0.1:{TestPorts.Take()}/";
    private readonly HttpListener _authority = new();
    private readonly List<string?> _paths = [];
    private NoDelays? _time;

    public void Dispose() => _authority.Close();

    [Theory]
    [InlineData("7200")]
    [InlineData("Tue, 01 Jan 2030 02:00:00 GMT")]
    public async Task Order_LimitIsReached_ReturnsTheTimeOfTheCa(string retryAfter)
    {
        Task<AcmeResult> order = StartAsync("2030-01-01T00:10:00Z");
        await RespondAsync(200, $$"""{"newNonce":"{{_url}}nonce","newAccount":"{{_url}}account"}""");
        await RespondAsync(400, """{"type":"urn:ietf:params:acme:error:badNonce"}""");
        await RespondAsync(429, """{"type":"urn:ietf:params:acme:error:rateLimited","detail":"too many\nrequests."}""", retryAfter);

        Assert.Equal(
            new AcmeResult("", "a CA rate limit was reached: too many requests", TimeSpan.FromHours(2), IsRateLimit: true),
            await order
        );
    }

    [Fact]
    public async Task Order_WrongClock_NamesBothTimes_AndSendsNoOtherRequest()
    {
        Task<AcmeResult> order = StartAsync("2030-03-01T00:00:00Z");
        await RespondAsync(200, "{}");

        MessageAssert.Mentions((await order).Error, "leader's clock", "2030-03-01 00:00:00Z", "CA's clock", "2030-01-01 00:00:00Z");
    }

    [Fact]
    public async Task Order_AddressOfAWebPage_SaysWhatToCheck()
    {
        Task<AcmeResult> order = StartAsync("2030-01-01T00:00:00Z");
        await RespondAsync(200, "<html>");

        Assert.EndsWith("Check 'swarmctl cluster update --acme-url'", (await order).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Order_PollAndDownloadFailOnce_KeepsTheCertificate()
    {
        Task<AcmeResult> order = StartAsync("2030-01-01T00:00:00Z");
        await RespondUntilFinalizeAsync();
        await RespondAsync(200, "{}");

        await RespondAsync(503, "{}");
        await RespondAsync(200, $$"""{"status":"valid","certificate":"{{_url}}certificate"}""");
        await RespondAsync(500, "{}");
        await RespondAsync(200, "issued");

        Assert.StartsWith("issued\n", (await order).Pem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("processing")]
    [InlineData("valid")]
    public async Task Order_ResponsesAreLost_KeepsTheCertificate(string status)
    {
        Task<AcmeResult> order = StartAsync("2030-01-01T00:00:00Z");
        await RespondUntilFinalizeAsync();

        await LoseResponseAsync();
        await LoseResponseAsync();
        await RespondWithOrderAsync(status);
        await RespondWithOrderAsync("valid");
        await LoseResponseAsync();
        await RespondAsync(200, "issued");

        Assert.StartsWith("issued\n", (await order).Pem, StringComparison.Ordinal);
        Assert.Equal("/finalize /created /created /created /certificate /certificate", string.Join(' ', _paths));
    }

    [Fact]
    public async Task Order_FinalizeArrivesLate_KeepsTheCertificate()
    {
        Task<AcmeResult> order = StartAsync("2030-01-01T00:00:00Z");
        await RespondUntilFinalizeAsync();

        await ReceiveAsync();
        _time!.Advance(TimeSpan.FromMinutes(1));
        await RespondWithOrderAsync("ready");
        await RespondAsync(403, """{"type":"urn:ietf:params:acme:error:orderNotReady"}""", retryAfter: "0");
        await RespondWithOrderAsync("processing");
        await RespondWithOrderAsync("valid");
        await RespondAsync(200, "issued");

        Assert.StartsWith("issued\n", (await order).Pem, StringComparison.Ordinal);
        Assert.Equal("/finalize /created /finalize /created /created /certificate", string.Join(' ', _paths));
    }

    [Fact]
    public async Task Order_FinalizeNeverArrives_EndsAfterThreeAttempts()
    {
        Task<AcmeResult> order = StartAsync("2030-01-01T00:00:00Z");
        await RespondUntilFinalizeAsync();

        for (int i = 0; i < 3; i++)
        {
            await LoseResponseAsync();
            await RespondWithOrderAsync("ready");
        }

        Assert.StartsWith("the leader cannot reach the CA", (await order).Error, StringComparison.Ordinal);
        Assert.Equal("/finalize /created /finalize /created /finalize /created", string.Join(' ', _paths));
    }

    [Fact]
    public async Task Order_FinalizeIsRejected_ReturnsTheReason()
    {
        Task<AcmeResult> order = StartAsync("2030-01-01T00:00:00Z");
        await RespondUntilFinalizeAsync();

        await RespondAsync(400, """{"detail":"wrong key"}""", retryAfter: "0");
        await RespondWithOrderAsync("ready");

        Assert.EndsWith("status 400: wrong key", (await order).Error, StringComparison.Ordinal);
    }

    private Task<AcmeResult> StartAsync(string now)
    {
        _authority.Prefixes.Add(_url);
        _authority.Start();
        _time = new NoDelays(DateTimeOffset.Parse(now, System.Globalization.CultureInfo.InvariantCulture));
        return AcmeClient
            .OrderAsync(new AcmeSettings(_url, "", ""), AcmeClient.CreateAccountKey(), "shop.example", _time, default)
            .WaitAsync(TestLimits.Hang);
    }

    private async Task RespondUntilFinalizeAsync()
    {
        await RespondAsync(200, $$"""{"newNonce":"{{_url}}nonce","newAccount":"{{_url}}account","newOrder":"{{_url}}order"}""");
        await RespondAsync(201, "{}");
        await RespondAsync(201, "{}");
        await RespondWithOrderAsync("ready");
        _paths.Clear();
    }

    private Task RespondWithOrderAsync(string status) =>
        RespondAsync(200, $$"""{"status":"{{status}}","finalize":"{{_url}}finalize","certificate":"{{_url}}certificate"}""");

    private async Task<HttpListenerResponse> ReceiveAsync()
    {
        HttpListenerContext context = await _authority.GetContextAsync().WaitAsync(TestLimits.Hang);
        _paths.Add(context.Request.RawUrl);
        return context.Response;
    }

    // Drops the connection partway through the body.
    private async Task LoseResponseAsync()
    {
        HttpListenerResponse response = await ReceiveAsync();
        response.ContentLength64 = 2;
        await response.OutputStream.WriteAsync(new byte[1]);
        response.Abort();
    }

    private async Task RespondAsync(int status, string body, string retryAfter = "1")
    {
        HttpListenerResponse response = await ReceiveAsync();
        response.StatusCode = status;
        response.ContentType = status < 400 ? "application/json" : "application/problem+json";
        response.Headers["Date"] = "Tue, 01 Jan 2030 00:00:00 GMT";
        response.Headers["Replay-Nonce"] = "n";
        response.Headers["Retry-After"] = retryAfter;
        response.RedirectLocation = _url + "created";
        response.Close(Encoding.UTF8.GetBytes(body), willBlock: true);
    }

    // Delays between requests elapse immediately, but the request and order timeouts do not.
    private sealed class NoDelays(DateTimeOffset now) : FakeTimeProvider(now)
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime < TimeSpan.FromMinutes(1) ? TimeSpan.Zero : dueTime, period);
    }
}
