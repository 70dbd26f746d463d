// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Testing;
using SandboxesApi = Swarm.Api.Ext.Sandboxes;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>Calls a real manager over TLS, with the certificates of sandbox-only clients.</summary>
public class SandboxClientTests : IAsyncLifetime
{
    private const string Pool = "python";

    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create(static (byte[] value) => value, static value => value);
    private static readonly ContainerSandboxBuilder Box = Sandbox.Image("box").Label("tier", "free").ExpireAfter(TimeSpan.FromHours(1));

    private readonly TemporaryDirectory _temporary = new();
    private readonly List<IHost> _hosts = [];
    private readonly List<SwarmClient> _clients = [];
    private string _address = "";
    private SwarmClient _web = null!;

    protected virtual bool UsesFollower => false;

    private SwarmNode Leader => _hosts[0].Services.GetRequiredService<SwarmNode>();

    private SwarmClient Admin => Leader.Client;

    public async ValueTask InitializeAsync()
    {
        await StartManagerAsync(token: null);
        if (UsesFollower)
        {
            await StartManagerAsync((await Admin.Clusters.ResolveAsync("default")).RootCa.JoinTokens.Manager);
        }

        await Admin.Sandboxes.SetPoolAsync(Pool, Box, size: 1);
        _web = await ConnectAsync("web");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (SwarmClient client in _clients)
        {
            await client.DisposeAsync();
        }

        await Task.WhenAll(_hosts.Select(static host => host.StopAsync()));
        _hosts.ForEach(static host => host.Dispose());
        _temporary.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task EveryMethod_ExceptThoseForItsOwnSandboxes_IsDenied()
    {
        var methods = new ReservedNodeTests.MethodList();
        Leader.Manager!.RemoteServices.ToList().ForEach(service => service.BindService(methods));
        List<string> reached = [];

        foreach (IMethod method in methods.All)
        {
            if (await CallAsync(method) is var status and not StatusCode.PermissionDenied)
            {
                reached.Add($"{method.Name}: {status}");
            }
        }

        // An empty request selects no pool, or everyone's logs and usage, so those methods deny it too.
        string[] expected =
        [
            "CancelOperation: NotFound",
            "GetOperation: NotFound",
            "GetSandbox: InvalidArgument",
            "ListSandboxes: OK",
            "ListSnapshots: OK",
            "Open: OK",
            "RemoveSandbox: OK",
            "RemoveSnapshot: OK",
            "RenewSandbox: InvalidArgument",
            "RestoreSandbox: InvalidArgument",
            "SuspendSandbox: InvalidArgument",
        ];
        Assert.Equal(expected, reached.Order(StringComparer.Ordinal));
        Assert.Superset(
            new HashSet<string> { "swarm.ext.v1.Claims", "swarm.ext.v1.JobHistory", "swarm.ext.v1.DashboardLinks", "test.Careless" },
            methods.All.Select(static method => method.ServiceName).ToHashSet()
        );
    }

    [Fact]
    public async Task OwnSandbox_SupportsEveryOperation()
    {
        // The claim then changes the instance's task twice in one log entry: its owner and its lease.
        await Admin.Sandboxes.SetPoolAsync(Pool, Box.ExpireAfter(TimeSpan.FromHours(2)), size: 1);
        Sandbox box = await _web.Sandboxes.ClaimAsync(Pool, "a/b", new() { Labels = { ["user"] = "ana" }, Environment = { ["A"] = "1" } });

        await box.Files.WriteAsync("/old", "text");
        await box.Files.MoveAsync("/old", "/new");
        Assert.Equal("text", await box.Files.ReadTextAsync("/new"));
        await box.Files.DeleteAsync("/new");
        Assert.Null(await box.Files.GetInfoAsync("/new"));
        Assert.Equal("1", (await box.ExecAsync(["env"])).StandardOutput.Text);
        SandboxCommand command = await box.StartAsync(["wait"]);
        await command.WriteInputAsync("input");
        await command.CancelAsync();
        Assert.Equal(RunOutcome.Canceled, (await command.WaitAsync()).Outcome);
        Assert.Equal(2, (await box.ListCommandsAsync()).Count);
        Assert.Equal("ready\n", (await box.ReadLogsAsync(follow: true).FirstAsync()).Text);
        Assert.Equal(0, (await box.GetUsageAsync()).MemoryBytes);
        await box.ExtendAsync(TimeSpan.FromHours(1));

        Sandbox listed = await _web.Sandboxes.ListAsync(new() { Labels = { ["user"] = "ana" } }).SingleAsync();
        Assert.Equal(("a/b", box.TaskId), (listed.Id, listed.TaskId));
        Assert.Equal(["tier", "user"], listed.Labels.Keys.Order(StringComparer.Ordinal));
        await box.RemoveAsync();
        Assert.Null(await _web.Sandboxes.FindAsync("a/b"));
    }

    [Fact]
    public async Task OwnWorkspace_CanBeSuspendedAndResumed_ButKeepsItsDomains()
    {
        await Admin.Sandboxes.SetPoolAsync(Pool, Box.AllowDomains("a.test").SuspendWhenIdle(TimeSpan.FromMinutes(5)), size: 1);
        Sandbox box = await _web.Sandboxes.ClaimAsync(Pool, "ana");
        await box.Files.WriteAsync("/notes", "text");

        await box.SuspendAsync();

        Assert.Equal(SandboxState.Suspended, box.State);
        Assert.Equal("text", await box.Files.ReadTextAsync("/notes"));
        Assert.Equal("ready\n", (await box.ReadLogsAsync(follow: true).FirstAsync()).Text);
        Assert.Empty(await box.ListRefusedConnectionsAsync());
        await AssertDeniedAsync(() => box.SetAllowedDomainsAsync(["*"]));
    }

    [Fact]
    public async Task Snapshots_AreLimitedToItsOwn_AndForksCountTowardItsLimit()
    {
        await Admin.Sandboxes.SetPoolAsync(Pool, Box.SuspendWhenIdle(TimeSpan.FromMinutes(5)), size: 0);
        SwarmClient shop = await ConnectAsync("shop", maxSandboxes: 2);
        Sandbox box = await shop.Sandboxes.ClaimAsync(Pool, "ana");
        Sandbox other = await _web.Sandboxes.ClaimAsync(Pool, "ana");
        await box.Files.WriteAsync("/notes", "text");
        DataSnapshot snapshot = await box.SnapshotAsync();

        await box.Files.DeleteAsync("/notes");
        await box.RestoreAsync(snapshot);
        Sandbox fork = await shop.Sandboxes.GetOrCreateAsync("fork", Sandbox.FromSnapshot(snapshot));

        Assert.Equal(
            ("text", "text", "ana"),
            (await box.Files.ReadTextAsync("/notes"), await fork.Files.ReadTextAsync("/notes"), snapshot.SandboxId)
        );
        Assert.Contains(await shop.Snapshots.ListAsync("ana"), listed => listed.Id == snapshot.Id);
        await AssertCodeAsync(SwarmErrorCode.ResourceExhausted, () =>
            shop.Sandboxes.GetOrCreateAsync("third", Sandbox.FromSnapshot(snapshot))
        );
        await AssertDeniedAsync(() => shop.Snapshots.ExportAsync(snapshot.Id, Stream.Null));
        await AssertDeniedAsync(() => shop.Volumes.SnapshotAsync("rows"));

        Assert.Empty(await _web.Snapshots.ListAsync());
        Assert.Null(await _web.Snapshots.FindAsync(snapshot.Id));
        Assert.False(await _web.Snapshots.RemoveAsync(snapshot.Id));
        await AssertCodeAsync(SwarmErrorCode.NotFound, () => other.RestoreAsync(snapshot));
        await AssertCodeAsync(SwarmErrorCode.NotFound, () => _web.Sandboxes.GetOrCreateAsync("fork", Sandbox.FromSnapshot(snapshot)));
        Assert.True(await shop.Snapshots.RemoveAsync(snapshot.Id));

        static async Task AssertCodeAsync(SwarmErrorCode code, Func<Task> call) =>
            Assert.Equal(code, (await Assert.ThrowsAsync<SwarmException>(call)).Code);
    }

    [Fact]
    public async Task OtherSandboxes_LookLikeMissingOnes()
    {
        Sandbox admins = await Admin.Sandboxes.ClaimAsync(Pool, "ana");
        Sandbox shops = await (await ConnectAsync("shop")).Sandboxes.ClaimAsync(Pool, "ana");
        Sandbox own = await _web.Sandboxes.ClaimAsync(Pool, "own");
        const string Missing = "0123456789012345678901234";
        string[] missing = await ProbeAsync("nobody", Missing);

        Assert.Equal(missing, await ProbeAsync("ana", admins.TaskId));
        Assert.Equal(missing, await ProbeAsync("swarm.client/shop/ana", shops.TaskId));
        Assert.DoesNotContain(missing, static result => !result.StartsWith("NotFound", StringComparison.Ordinal));
        Assert.False(await _web.Sandboxes.RemoveAsync("ana"));
        Assert.False(await _web.Sandboxes.RemoveAsync("swarm.client/shop/ana"));
        Assert.Equal("own", (await _web.Sandboxes.ListAsync(new() { Labels = { [SandboxOwners.Label] = "shop" } }).SingleAsync()).Id);
        Assert.Equal(3, await Admin.Sandboxes.ListAsync().CountAsync());
        await AssertDeniedAsync(() =>
            _web.Logs.ReadAsync(new() { TaskIds = { own.TaskId }, NodeIds = { own.NodeId } }).ToListAsync().AsTask()
        );
        await AssertDeniedAsync(() =>
            _web.Tasks.ReadUsageAsync(new() { TaskIds = { own.TaskId }, NodeIds = { own.NodeId } }).FirstAsync().AsTask()
        );

        async Task<string[]> ProbeAsync(string id, string taskId)
        {
            var api = new SandboxesApi.SandboxesClient(_web.Invoker);
            var reference = new SandboxReference { Id = id, TaskId = taskId };
            Task[] calls =
            [
                api.GetSandboxAsync(new() { Sandbox = reference }).ResponseAsync,
                api.SuspendSandboxAsync(new() { Sandbox = reference }).ResponseAsync,
                api.RenewSandboxAsync(new() { Sandbox = reference, Resume = true }).ResponseAsync,
                api.RenewSandboxAsync(
                    new()
                    {
                        Sandbox = reference,
                        Lifetime = new() { Seconds = 100_000 },
                    }
                ).ResponseAsync,
                _web.Tasks.ConnectAsync(taskId, 80),
                _web.Tasks.ReadFilesAsync(taskId, "/").ToListAsync().AsTask(),
                _web.Logs.ReadAsync(new() { TaskIds = { own.TaskId, taskId } }).ToListAsync().AsTask(),
                _web.Tasks.ReadUsageAsync(new() { TaskIds = { own.TaskId, taskId } }).FirstAsync().AsTask(),
            ];
            return
            [
                .. (await Task.WhenAll(calls.Select(FailAsync))).Select(e =>
                    $"{e.Code} {e.Reason} {e.Message.Replace(taskId, "", StringComparison.Ordinal)}"
                ),
            ];
        }
    }

    [Fact]
    public async Task IdsAndLabels_OfAClient_NeverLeadAnyoneElseToItsSandbox()
    {
        Sandbox planted = await _web.Sandboxes.ClaimAsync(Pool, "ana", new() { Labels = { ["user"] = "ana" } });

        Assert.Null(await Admin.Sandboxes.FindAsync("ana"));
        Assert.Empty(await Admin.Sandboxes.ListAsync(new() { Labels = { ["user"] = "ana" } }).ToListAsync());
        Assert.NotEqual(planted.TaskId, (await Admin.Sandboxes.ClaimAsync(Pool, "ana")).TaskId);
        Assert.NotEqual(planted.TaskId, (await (await ConnectAsync("shop")).Sandboxes.ClaimAsync(Pool, "ana")).TaskId);
        Assert.Equal(SwarmErrorCode.InvalidArgument, (await FailAsync(Admin.Sandboxes.ClaimAsync(Pool, "swarm.client/web/ana"))).Code);

        Sandbox found = await Admin.Sandboxes.ListAsync(new() { Labels = { [SandboxOwners.Label] = "web" } }).SingleAsync();
        Assert.Equal(("swarm.client/web/ana", planted.TaskId), (found.Id, found.TaskId));
        Assert.True(await Admin.Sandboxes.RemoveAsync(found.Id));
    }

    [Fact]
    public async Task Request_ForMoreThanThePoolOffers_IsDenied()
    {
        await Admin.Sandboxes.SetPoolAsync("private", Box, size: 0);
        await Admin.Sandboxes.SetPoolAsync("processes", Sandbox.Process("sh"), size: 0);
        Sandbox box = await _web.Sandboxes.ClaimAsync(Pool, new string('x', 256));

        await AssertDeniedAsync(() => _web.Sandboxes.GetOrCreateAsync("a", Box));
        await AssertDeniedAsync(() => _web.RunAsync(RunBuilder.Image("box")));
        await AssertDeniedAsync(() => _web.Sandboxes.ClaimAsync("private", "a"));
        await AssertDeniedAsync(() => _web.Sandboxes.ClaimAsync("missing", "a"));
        await AssertDeniedAsync(() => _web.Sandboxes.ClaimAsync("processes", "a"));
        await AssertDeniedAsync(() => _web.Sandboxes.ClaimAsync(Pool, "a", new() { Labels = { ["tier"] = "paid" } }));
        await AssertDeniedAsync(() => box.ExecAsync(["env"], new() { User = "0" }));
        await AssertDeniedAsync(() => box.ExecAsync(["env"], new() { MaxOutputBytes = (16 << 20) + 1 }));
        await AssertDeniedAsync(() => _web.Tasks.ExecAsync(box.TaskId, ["env"], new() { User = "0" }));
        await AssertDeniedAsync(() => box.ExtendAsync(TimeSpan.FromMinutes(61)));
        Task forged = _web.Sandboxes.ClaimAsync(Pool, "a", new() { Labels = { [SandboxOwners.Label] = "shop" } });
        Assert.Equal(SwarmErrorCode.InvalidArgument, (await FailAsync(forged)).Code);

        await Admin.Sandboxes.RemovePoolAsync(Pool);
        await AssertDeniedAsync(() => box.ExtendAsync(TimeSpan.FromMinutes(1)));
        Assert.Equal(box.TaskId, Assert.Single(await Admin.Tasks.ListAsync(), static t => t.DesiredState != TaskState.Remove).Id);
    }

    [Fact]
    public async Task Claims_AtTheSameTime_StopAtTheLimit()
    {
        Task<Sandbox>[] claims = [.. Enumerable.Range(0, 12).Select(i => _web.Sandboxes.ClaimAsync(Pool, $"{i}"))];
        await Task.WhenAny(Task.WhenAll(claims));

        Sandbox[] claimed = [.. await Task.WhenAll(claims.Where(static claim => claim.IsCompletedSuccessfully))];
        Assert.Equal(3, claimed.Length);
        Assert.All(await Task.WhenAll(claims.Where(static claim => !claim.IsCompletedSuccessfully).Select(FailAsync)), static e =>
            Assert.True(e.Code == SwarmErrorCode.ResourceExhausted, $"{e.Code}: {e.Message}")
        );
        Assert.Equal(claimed[0].TaskId, (await _web.Sandboxes.ClaimAsync(Pool, claimed[0].Id)).TaskId);
        await (await ConnectAsync("shop")).Sandboxes.ClaimAsync(Pool, "other");
        await claimed[0].RemoveAsync();
        await _web.Sandboxes.ClaimAsync(Pool, "next");
    }

    [Fact]
    public async Task Streams_OfOneClient_LeaveRoomForOthers()
    {
        Sandbox box = await _web.Sandboxes.ClaimAsync(Pool, "ana");
        var request = new ReadUsageRequest { TaskIds = { box.TaskId } };
        var usage = new Usage.UsageClient(_web.Invoker);
        AsyncServerStreamingCall<UsageReport>[] calls = [.. Enumerable.Range(0, 30).Select(_ => usage.Read(request))];

        Task<bool>[] reads = [.. calls.Select(static call => call.ResponseStream.MoveNext())];
        await Task.WhenAny(Task.WhenAll(reads));

        Assert.Equal(25, reads.Count(static read => read.IsCompletedSuccessfully));
        Assert.Single((await Admin.Tasks.ReadUsageAsync(request).FirstAsync()).Tasks);
        Array.ForEach(calls, static call => call.Dispose());
    }

    [Fact]
    public async Task Client_ReissuedUnderItsName_TakesOverItsSandboxesAndTheirCount()
    {
        Sandbox box = await _web.Sandboxes.ClaimAsync(Pool, "ana");
        await box.Files.WriteAsync("/file", "kept");

        await Admin.Clients.RevokeAsync("web");
        await AssertDeniedAsync(() => box.RefreshAsync());
        SwarmClient renewed = await ConnectAsync("web", maxSandboxes: 1);

        await AssertDeniedAsync(() => box.Files.ReadTextAsync("/file"));
        Assert.Equal("kept", await (await renewed.Sandboxes.ClaimAsync(Pool, "ana")).Files.ReadTextAsync("/file"));
        Assert.Equal(SwarmErrorCode.ResourceExhausted, (await FailAsync(renewed.Sandboxes.ClaimAsync(Pool, "bob"))).Code);
    }

    [Fact]
    public async Task Proxy_WithAClientFile_ServesOnlyItsOwnSandboxes()
    {
        await _web.Sandboxes.ClaimAsync(Pool, "ana");
        await Admin.Sandboxes.ClaimAsync(Pool, "bob");
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton(_web);
        await using WebApplication app = builder.Build();
        app.MapSandboxProxy("/lab", static http => http.Request.Query["id"], port: 80).AllowAnonymous();
        await app.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()), Timeout = TestLimits.Hang };

        Assert.Equal("hello", await http.GetStringAsync("/lab/?id=ana"));
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("/lab/?id=bob")).StatusCode);
        await app.StopAsync();
    }

    private static async Task<SwarmException> FailAsync(Task call)
    {
        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => call.WaitAsync(TestLimits.Hang));
        return error is RpcException rpc ? RpcErrors.ToSwarmException(rpc) : Assert.IsType<SwarmException>(error, exactMatch: false);
    }

    private static async Task AssertDeniedAsync(Func<Task> call) =>
        Assert.Equal(SwarmErrorCode.PermissionDenied, (await FailAsync(call())).Code);

    private static Task<int> RunProgramAsync(FakeProcess process)
    {
        if (process.Command is ["env"])
        {
            process.Write(process.Environment["A"]);
            return Task.FromResult(0);
        }

        if (process.Command is [])
        {
            process.Listen(80, RespondAsync);
            process.Write("ready\n");
        }

        return process.RunUntilKilledAsync();
    }

    private static async Task RespondAsync(TaskConnection connection)
    {
        using var reader = new StreamReader(connection, leaveOpen: true);
        await reader.ReadLineAsync();
        await connection.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 5\r\nConnection: close\r\n\r\nhello"u8.ToArray());
    }

    private async Task StartManagerAsync(string? token)
    {
        string leader = _address;
        string address = $"127.0.0.1:{TestPorts.Take()}";
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder
            .Services.AddSwarmNode(node =>
            {
                node.StateDirectory = _temporary.At($"node-{_hosts.Count}");
                node.Addresses.Listen = address;
                node.Cluster.JoinAddress = token is null ? null : leader;
                node.Cluster.JoinToken = token;
            })
            .UseFakeImage("box", RunProgramAsync)
            .AddLocks()
            .AddManagerFeature<OtherFeature>();
        _hosts.Add(builder.Build());
        await _hosts[^1].StartAsync();
        _address = address;
    }

    private async Task<SwarmClient> ConnectAsync(string name, int maxSandboxes = 3)
    {
        ClientFile file = await Admin.Clients.CreateForSandboxesAsync(name, [Pool, "processes"], maxSandboxes);
        SwarmNode contact = _hosts[^1].Services.GetRequiredService<SwarmNode>();
        await Eventually.TrueAsync("the manager knows the client", () =>
            Task.FromResult(contact.Manager is { } manager && ClientRecords.Exists(manager.Writer.Committed, file.ClientId))
        );
        _clients.Add(SwarmClient.Connect([_address], file));
        return _clients[^1];
    }

    private async Task<StatusCode> CallAsync(IMethod method)
    {
        var raw = new Method<byte[], byte[]>(method.Type, method.ServiceName, method.Name, Bytes, Bytes);
        using var done = new CancellationTokenSource(TestLimits.Hang);
        var options = new CallOptions(cancellationToken: done.Token);
        try
        {
            Task call = method.Type switch
            {
                MethodType.Unary => _web.Invoker.AsyncUnaryCall(raw, null, options, []).ResponseAsync,
                MethodType.ClientStreaming => _web.Invoker.AsyncClientStreamingCall(raw, null, options).ResponseAsync,
                MethodType.ServerStreaming => _web.Invoker.AsyncServerStreamingCall(raw, null, options, []).ResponseStream.MoveNext(),
                _ => _web.Invoker.AsyncDuplexStreamingCall(raw, null, options).ResponseStream.MoveNext(),
            };
            await call;
            return StatusCode.OK;
        }
        catch (RpcException e)
        {
            return e.StatusCode;
        }
        finally
        {
            await done.CancelAsync();
        }
    }

    /// <summary>Serves the dashboard's login, and a method that admits sandbox-only clients without confining them.</summary>
    private sealed class OtherFeature : ManagerFeature
    {
        private static readonly Method<byte[], byte[]> Careless = new(MethodType.Unary, "test.Careless", "Call", Bytes, Bytes);

        public override string Name => "other";

        public override void Configure(FeatureBuilder builder)
        {
            foreach ((string method, MethodPolicy policy) in MethodPolicy.DashboardLinks)
            {
                builder.AddMethod(method, policy);
            }

            builder.AddMethod(Careless.FullName, new MethodPolicy(AllowedCallers.SandboxClient));
            builder.OnStarting = AddServices;
        }

        private static void AddServices(FeatureContext context)
        {
            context.AddService(new SwarmDashboardLinks(new Uri("http://localhost")).CreateService(), forwardToLeader: false);
            context.AddService(
                ServerServiceDefinition.CreateBuilder().AddMethod(Careless, static (request, _) => Task.FromResult(request)).Build()
            );
        }
    }
}

/// <summary>Makes the same calls to a follower, which forwards them or serves them from its own copy of the state.</summary>
[Level(TestLevel.Long, IsPortable = true)]
public sealed class ForwardedSandboxClientTests : SandboxClientTests
{
    protected override bool UsesFollower => true;
}
