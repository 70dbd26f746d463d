// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using Swarm.Core;

namespace Swarm.Rpc.Tests.Tls;

/// <summary>Tests the failures that pebble cannot cause. The tests from end to end use pebble.</summary>
public sealed class AcmeClientTests : IDisposable
{
    private readonly string _url = $"http://127.0.0.1:{TestPorts.Take()}/";
    private readonly HttpListener _authority = new();

    public void Dispose() => _authority.Close();

    [Theory]
    [InlineData("7200")]
    [InlineData("Tue, 01 Jan 2030 02:00:00 GMT")]
    public async Task Order_LimitIsReached_ReturnsTheTimeOfTheAuthority(string retryAfter)
    {
        Task<AcmeResult> order = StartAsync("2030-01-01T00:10:00Z");
        await RespondAsync(200, $$"""{"newNonce":"{{_url}}nonce","newAccount":"{{_url}}account"}""");
        await RespondAsync(400, """{"type":"urn:ietf:params:acme:error:badNonce"}""");
        await RespondAsync(429, """{"type":"urn:ietf:params:acme:error:rateLimited","detail":"too many\nrequests."}""", retryAfter);

        Assert.Equal(new AcmeResult("", "a limit of the authority is reached: too many requests", TimeSpan.FromHours(2)), await order);
    }

    [Fact]
    public async Task Order_WrongClock_NamesBothTimes_AndSendsNoOtherRequest()
    {
        Task<AcmeResult> order = StartAsync("2030-03-01T00:00:00Z");
        await RespondAsync(200, "{}");

        Assert.Equal(
            "the clock of the leader shows 2030-03-01 00:00:00Z, but the clock of the authority 2030-01-01 00:00:00Z. Correct the clocks of the managers",
            (await order).Error);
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
        await RespondAsync(200, $$"""{"newNonce":"{{_url}}nonce","newAccount":"{{_url}}account","newOrder":"{{_url}}order"}""");
        await RespondAsync(201, "{}");
        await RespondAsync(201, "{}");
        await RespondAsync(200, $$"""{"status":"ready","finalize":"{{_url}}finalize"}""");
        await RespondAsync(200, "{}");

        await RespondAsync(503, "{}");
        await RespondAsync(200, $$"""{"status":"valid","certificate":"{{_url}}certificate"}""");
        await RespondAsync(500, "{}");
        await RespondAsync(200, "issued");

        Assert.StartsWith("issued\n", (await order).Pem, StringComparison.Ordinal);
    }

    private Task<AcmeResult> StartAsync(string now)
    {
        _authority.Prefixes.Add(_url);
        _authority.Start();
        var time = new NoDelays(DateTimeOffset.Parse(now, System.Globalization.CultureInfo.InvariantCulture));
        return AcmeClient.OrderAsync(new AcmeSettings(_url, "", ""), AcmeClient.CreateAccountKey(), "shop.example", time, default).WaitAsync(TestLimits.Hang);
    }

    private async Task RespondAsync(int status, string body, string retryAfter = "1")
    {
        HttpListenerResponse response = (await _authority.GetContextAsync().WaitAsync(TestLimits.Hang)).Response;
        (response.StatusCode, response.ContentType) = (status, status < 400 ? "application/json" : "application/problem+json");
        (response.Headers["Date"], response.Headers["Replay-Nonce"], response.Headers["Retry-After"]) = ("Tue, 01 Jan 2030 00:00:00 GMT", "n", retryAfter);
        response.RedirectLocation = _url + "created";
        response.Close(Encoding.UTF8.GetBytes(body), willBlock: true);
    }

    // The delays between requests end at once, but the limit of the complete order does not.
    private sealed class NoDelays(DateTimeOffset now) : FakeTimeProvider(now)
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime < TimeSpan.FromMinutes(1) ? TimeSpan.Zero : dueTime, period);
    }
}
