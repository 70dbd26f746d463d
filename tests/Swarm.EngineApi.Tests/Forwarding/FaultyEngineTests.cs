// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Formats.Tar;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Core.Internal;
using Swarm.EngineApi.Tests.Support;
using Swarm.Tests.Engines;

namespace Swarm.EngineApi.Tests.Forwarding;

/// <summary>Puts a faulty proxy between the API and a real engine, and applies every fault to every kind of request.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "dockerd", TestMachine.CurrentDocker, "/bin/busybox", "curl", "ip", "iptables", "nft")]
public sealed class FaultyEngineTests
{
    private const string Image = PrivateEngine.Image;

    // NAME stands for the names of the objects, and EXEC for the ID of a new exec instance.
    private static readonly Call[] Calls =
    [
        new("GET /info") { IsMerged = true, IsNodeOnly = true },
        new("GET /networks") { IsMerged = true, IsNodeOnly = true },
        new("GET /events?since=1&until=2000000") { IsMerged = true, IsNodeOnly = true },
        new("GET /containers/json") { IsNodeOnly = true },
        new("GET /containers/NAME/json") { IsNodeOnly = true },
        new("GET /containers/NAME/logs?stdout=1"),
        new("GET /containers/NAME/stats") { IsStream = true },
        new("GET /containers/NAME/archive?path=/etc"),
        new($"GET /images/{Image}/get"),
        new("PUT /containers/NAME/archive?path=/tmp") { IsUpload = true },
        new("POST /containers/NAME/exec", """{"Cmd":["true"]}"""),
        new("POST /exec/EXEC/start", "{}") { IsUpgrade = true, IsStream = true },
        new("POST /containers/NAME/attach?logs=1&stream=1&stdout=1") { IsUpgrade = true, IsStream = true },
        new("POST /containers/create", $$$"""{"Image":"{{{Image}}}","Cmd":["true"],"Labels":{"NAME":""}}"""),
        new("POST /containers/NAME-job/start"),
        new("POST /containers/NAME-job/wait") { IsStream = true },
        new("POST /containers/NAME/restart?t=0"),
        new("POST /containers/NAME/kill?signal=CONT"),
        new("POST /containers/NAME/stop?t=0"),
        new("POST /images/create?fromSrc=-&repo=NAME") { IsUpload = true, IsNodeOnly = true },
        new($"POST /images/{Image}/tag?repo=NAME"),
        new("POST /build") { IsUpload = true, IsNodeOnly = true },
        new("POST /volumes/create", """{"Name":"NAME"}"""),
        new("POST /networks/create", """{"Name":"NAME","Driver":"bridge","Internal":true}"""),
        new("POST /networks/prune") { IsNodeOnly = true },
        new("DELETE /containers/NAME?force=1"),
    ];

    private readonly ConcurrentQueue<string> _problems = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task EveryRequest_WithEveryFault_EndsAndArrivesAtMostOnce(bool isStandalone)
    {
        await using PrivateEngine engine = await PrivateEngine.StartAsync(new() { HasPrivateRunDirectory = true }, Cancel);

        await Task.WhenAll(Enum.GetValues<ProxyFault>().Select(fault => RunAsync(engine, fault, isStandalone)));

        Assert.True(_problems.IsEmpty, string.Join('\n', _problems));
    }

    private static HttpClient Connect(Uri address)
    {
        var sockets = new SocketsHttpHandler { UseProxy = false, ResponseDrainTimeout = TimeSpan.Zero };
        if (address.Scheme == "unix")
        {
            sockets.ConnectCallback = async (_, stop) =>
            {
                var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                await socket.ConnectAsync(new UnixDomainSocketEndPoint(address.LocalPath), stop);
                return new NetworkStream(socket, ownsSocket: true);
            };
        }

        return new HttpClient(new SendOnceHandler(sockets)) { BaseAddress = address.Scheme == "unix" ? new Uri("http://docker") : address };
    }

    private static async Task<string> CreateAsync(HttpClient engine, string path, string json)
    {
        using var body = new StringContent(json, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await engine.PostAsync(path, body, Cancel);
        string text = await response.Content.ReadAsStringAsync(Cancel);
        Assert.True(response.IsSuccessStatusCode, $"{path}: {text}");
        return text.Length == 0 ? "" : (string)JsonNode.Parse(text)!["Id"]!;
    }

    private static ByteArrayContent CreateArchive()
    {
        using var bytes = new MemoryStream();
        using (var tar = new TarWriter(bytes))
        {
            using var text = new MemoryStream(Encoding.ASCII.GetBytes($"FROM {Image}\n"));
            tar.WriteEntry(new PaxTarEntry(TarEntryType.RegularFile, "Dockerfile") { DataStream = text });
        }

        return new ByteArrayContent(bytes.ToArray()) { Headers = { { "Content-Type", "application/x-tar" } } };
    }

    // Returns whether the response looks like a success.
    private static async Task<bool> SendAsync(HttpClient api, Call call, ProxyFault fault, CancellationToken stop)
    {
        string[] line = call.Line.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(line[0]), line[1]);
        request.Content = call.Body is null ? null : new StringContent(call.Body, Encoding.UTF8, "application/json");
        request.Content = call.IsUpload ? CreateArchive() : request.Content;
        if (call.IsUpgrade)
        {
            request.Headers.Add("Connection", "Upgrade");
            request.Headers.Add("Upgrade", "tcp");
        }

        try
        {
            using HttpResponseMessage response = await api.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, stop);

            // A stalled stream looks like a silent program, so only the client can end it.
            if (call.IsStream && fault == ProxyFault.Stall)
            {
                return false;
            }

            await (await response.Content.ReadAsStreamAsync(stop)).CopyToAsync(Stream.Null, stop);

            // An upgraded connection has no end marker.
            return (int)response.StatusCode < 500 && !(call.IsUpgrade && fault == ProxyFault.Cut);
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            return false;
        }
    }

    private static async Task<WebApplication> StartStandaloneAsync(Uri engine)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton<TimeProvider>(new ImpatientClock()).AddStandaloneSwarm(options => options.Engines.Add(engine));
        WebApplication app = builder.Build();
        app.MapStandaloneSwarm().AllowAnonymous();
        await app.StartAsync(Cancel);
        return app;
    }

    private static async Task<Uri> StartNodeAsync(EngineKit kit, Uri engine)
    {
        EngineApp app = await kit.StartAsync(configure: services =>
            services.AddSingleton<TimeProvider>(new ImpatientClock()).Configure<DockerEngineApiOptions>(o => o.Engine = engine)
        );
        return app.Address;
    }

    private async Task RunAsync(PrivateEngine engine, ProxyFault fault, bool isStandalone)
    {
        string name = $"fault{(int)fault}";
        using HttpClient direct = Connect(engine.Endpoint);
        static string Describe(string script) =>
            $$$"""{"Image":"{{{Image}}}","Cmd":["sh","-c","{{{script}}}"],"HostConfig":{"NetworkMode":"none"}}""";
        await CreateAsync(direct, $"/containers/create?name={name}", Describe("echo started; sleep 3600"));
        await CreateAsync(direct, $"/containers/create?name={name}-job", Describe("true"));
        await CreateAsync(direct, $"/containers/{name}/start", "");
        string exec = await CreateAsync(direct, $"/containers/{name}/exec", """{"Cmd":["echo","output"],"AttachStdout":true}""");

        await using var proxy = new FaultyProxy(Path.Combine(engine.Root, $"{name}.sock"), engine.Endpoint);
        await using var kit = new EngineKit();
        await using WebApplication? standalone = isStandalone ? await StartStandaloneAsync(proxy.Endpoint) : null;
        using HttpClient api = Connect(standalone is null ? await StartNodeAsync(kit, proxy.Endpoint) : new Uri(standalone.Urls.Single()));
        foreach (Call template in Calls.Where(call => !(isStandalone && call.IsNodeOnly)))
        {
            await Eventually.TrueAsync($"the API works before {template.Line}, {fault}", async () =>
            {
                using HttpResponseMessage response = await api.GetAsync($"/images/{Image}/json", Cancel);
                return response.IsSuccessStatusCode;
            });
            Call call = template with
            {
                Line = template.Line.Replace("NAME", name, StringComparison.Ordinal).Replace("EXEC", exec, StringComparison.Ordinal),
                Body = template.Body?.Replace("NAME", name, StringComparison.Ordinal),
            };
            await CheckAsync(api, proxy, call, fault);
        }

        string created = await direct.GetStringAsync($$"""/containers/json?all=1&filters={"label":["{{name}}"]}""", Cancel);
        Assert.InRange(JsonNode.Parse(created)!.AsArray().Count, 0, 1);
    }

    private async Task CheckAsync(HttpClient api, FaultyProxy proxy, Call call, ProxyFault fault)
    {
        string[] line = call.Line.Split(' ', '?');
        string kind = new ProxiedRequest(line[0], line[1], "").Kind;

        // A read may be retried, so keep it failing. A retried change would get through, and be counted.
        bool isRead = line[0] == "GET";
        Task hit = proxy.Inject(kind, fault, count: isRead ? int.MaxValue : 1);
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        try
        {
            if (await SendAsync(api, call, fault, limit.Token) && !call.IsMerged)
            {
                _problems.Enqueue($"{kind}, {fault}: the client saw no error");
            }
        }
        catch (OperationCanceledException)
        {
            _problems.Enqueue($"{kind}, {fault}: the call did not end");
        }

        if (!hit.IsCompleted || (!isRead && proxy.Count(kind) != (fault == ProxyFault.DropRequest ? 0 : 1)))
        {
            _problems.Enqueue($"{kind}, {fault}: the engine received it {proxy.Count(kind)} times");
        }
    }

    private sealed record Call(string Line, string? Body = null)
    {
        public bool IsUpload { get; init; }

        public bool IsUpgrade { get; init; }

        public bool IsStream { get; init; }

        /// <summary>Gets whether the API falls back to the cluster's own data if the engine fails.</summary>
        public bool IsMerged { get; init; }

        /// <summary>Gets whether standalone mode lacks the route, or needs the request to track the engine.</summary>
        public bool IsNodeOnly { get; init; }
    }

    // Shortens long timeouts. One that fires too early only adds another fault.
    private sealed class ImpatientClock : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            new ImpatientTimer(base.CreateTimer(callback, state, Shorten(dueTime), period));

        private static TimeSpan Shorten(TimeSpan dueTime) => dueTime >= TimeSpan.FromSeconds(10) ? TimeSpan.FromSeconds(3) : dueTime;

        private sealed class ImpatientTimer(ITimer timer) : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period) => timer.Change(Shorten(dueTime), period);

            public void Dispose() => timer.Dispose();

            public ValueTask DisposeAsync() => timer.DisposeAsync();
        }
    }
}
