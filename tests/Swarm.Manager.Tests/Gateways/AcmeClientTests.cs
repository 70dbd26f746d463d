// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Time.Testing;

namespace Swarm.Manager.Tests.Gateways;

/// <summary>Tests failures that pebble cannot produce. The end-to-end tests use pebble.</summary>
public sealed class AcmeClientTests : IDisposable
{
    private readonly string _url = $"http://127.0.0.1:{TestPorts.Take()}/";
    private readonly HttpListener _authority = new();
    private readonly List<string?> _paths = [];
    private readonly List<string> _bodies = [];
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

    [Fact]
    public async Task Order_CaSendsRetryAfter_PollsNoSooner_UpToAMinute()
    {
        Task<AcmeResult> order = StartAsync("2030-01-01T00:00:00Z");
        await RespondWithDirectoryAsync();
        await RespondAsync(201, "{}");
        await RespondAsync(201, $$"""{"authorizations":["{{_url}}authorization"]}""");
        await RespondAsync(
            200,
            $$"""{"status":"pending","challenges":[{"type":"http-01","status":"pending","url":"{{_url}}challenge"}]}"""
        );
        await RespondAsync(200, "{}", retryAfter: "7");
        await RespondAsync(200, """{"status":"pending"}""", retryAfter: "Tue, 01 Jan 2030 00:00:08 GMT");
        await RespondAsync(200, """{"status":"valid"}""");
        await RespondWithOrderAsync("ready");
        await RespondAsync(200, """{"status":"processing"}""", retryAfter: "9");
        await RespondAsync(200, """{"status":"processing"}""", retryAfter: "86400");
        await RespondAsync(200, """{"status":"processing"}""", retryAfter: "0");
        await RespondWithOrderAsync("valid");
        await RespondAsync(200, "issued");

        Assert.StartsWith("issued\n", (await order).Pem, StringComparison.Ordinal);
        double[] seconds = [7, 8, 9, 60, 0.2];
        Assert.Equal(seconds, _time!.Delays.Select(static delay => delay.TotalSeconds));
    }

    [Theory]
    [InlineData(true, 409, "old,")]
    [InlineData(true, 429, "old")]
    [InlineData(false, 429, "")]
    public async Task Order_Renewal_NamesTheOldCertificate_UnlessTheCaRefusesThat(bool hasRenewalInfo, int status, string named)
    {
        Task<AcmeResult> order = StartAsync("2030-01-01T00:00:00Z", replaces: "old");
        await RespondWithDirectoryAsync(hasRenewalInfo);
        await RespondAsync(201, "{}");
        _bodies.Clear();

        await RespondAsync(status, "{}", retryAfter: "0");
        if (status != 429)
        {
            await RespondAsync(429, "{}", retryAfter: "0");
        }

        Assert.True((await order).IsRateLimit);
        IEnumerable<JsonNode> payloads = _bodies.Select(static body =>
            JsonNode.Parse(Base64Url.DecodeFromChars(JsonNode.Parse(body)!["payload"]!.ToString()))!
        );
        Assert.Equal(named, string.Join(',', payloads.Select(static payload => (string?)payload["replaces"])));
    }

    // The example in RFC 9773, section 4.1. Its serial number needs a leading zero.
    [Fact]
    public void CertificateId_IsTheAuthorityKeyAndTheSerialNumber()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=test", key, HashAlgorithmName.SHA256);
        byte[] authority = Convert.FromHexString("69885B6B87464041E1B37B847BA0AE2CDE01C8D4");
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(authority));
        using X509Certificate2 certificate = request.Create(
            request.SubjectName,
            X509SignatureGenerator.CreateForECDsa(key),
            DateTimeOffset.UnixEpoch,
            DateTimeOffset.UnixEpoch.AddDays(1),
            Convert.FromHexString("87654321")
        );

        Assert.Equal("aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE", RenewalInfo.GetCertificateId(certificate.ExportCertificatePem()));
        Assert.Null(RenewalInfo.GetCertificateId("corrupt"));
    }

    [Fact]
    public async Task RenewalInfo_ReturnsTheWindowAndWhenToAskAgain()
    {
        Task<RenewalInfo> request = StartRenewalInfoAsync();
        await RespondWithDirectoryAsync(hasRenewalInfo: true);
        await RespondAsync(
            200,
            """
            {"suggestedWindow":{"start":"2030-01-02T02:00:00+02:00","end":"2030-01-03T00:00:00.000000001Z"},"explanationURL":"https://why"}
            """,
            retryAfter: "21600"
        );

        var start = new DateTimeOffset(2030, 1, 2, 0, 0, 0, TimeSpan.Zero);
        Assert.Equal(
            new RenewalInfo
            {
                Window = (start, start.AddDays(1)),
                Explanation = "https://why",
                RetryAfter = TimeSpan.FromHours(6),
            },
            await request
        );
        Assert.Equal("/renewal/key.serial", _paths[^1]);
    }

    [Theory]
    [InlineData(200, """{"suggestedWindow":{"start":"2030-01-02T00:00:00Z","end":"2030-01-02T00:00:00Z"}}""", false)]
    [InlineData(200, """{"suggestedWindow":{"start":"soon","end":"later"}}""", false)]
    [InlineData(200, """{"suggestedWindow":[]}""", false)]
    [InlineData(404, "{}", false)]
    [InlineData(503, "{}", true)]
    public async Task RenewalInfo_InvalidResponse_HasNoWindow(int status, string body, bool isTransient)
    {
        Task<RenewalInfo> request = StartRenewalInfoAsync();
        await RespondWithDirectoryAsync(hasRenewalInfo: true);
        await RespondAsync(status, body);

        RenewalInfo info = await request;
        Assert.Null(info.Window);
        Assert.NotEmpty(info.Error);
        Assert.Equal(isTransient, info.IsTransient);
    }

    [Fact]
    public async Task RenewalInfo_CaDoesNotOfferIt_IsNoError()
    {
        Task<RenewalInfo> request = StartRenewalInfoAsync();
        await RespondWithDirectoryAsync();

        Assert.Equal(new RenewalInfo(), await request);
    }

    private Task<AcmeResult> StartAsync(string now, string? replaces = null) =>
        AcmeClient
            .OrderAsync(new AcmeSettings(_url, "", ""), AcmeClient.CreateAccountKey(), "shop.example", replaces, Listen(now), default)
            .WaitAsync(TestLimits.Hang);

    private Task<RenewalInfo> StartRenewalInfoAsync() =>
        AcmeClient
            .GetRenewalInfoAsync(new AcmeSettings(_url, "", ""), "key.serial", Listen("2030-01-01T00:00:00Z"), default)
            .WaitAsync(TestLimits.Hang);

    private NoDelays Listen(string now)
    {
        _authority.Prefixes.Add(_url);
        _authority.Start();
        _time = new NoDelays(DateTimeOffset.Parse(now, System.Globalization.CultureInfo.InvariantCulture));
        return _time;
    }

    private Task RespondWithDirectoryAsync(bool hasRenewalInfo = false)
    {
        string more = hasRenewalInfo ? $",\"renewalInfo\":\"{_url}renewal\"" : "";
        return RespondAsync(200, $$"""{"newNonce":"{{_url}}nonce","newAccount":"{{_url}}account","newOrder":"{{_url}}order"{{more}} }""");
    }

    private async Task RespondUntilFinalizeAsync()
    {
        await RespondWithDirectoryAsync();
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
        using var reader = new StreamReader(context.Request.InputStream);
        _bodies.Add(await reader.ReadToEndAsync());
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
        public ConcurrentQueue<TimeSpan> Delays { get; } = new();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (state is CancellationTokenSource)
            {
                return base.CreateTimer(callback, state, dueTime, period);
            }

            Delays.Enqueue(dueTime);
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
