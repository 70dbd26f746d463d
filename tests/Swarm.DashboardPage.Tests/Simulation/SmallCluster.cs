// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PuppeteerSharp;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Live;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests.Simulation;

/// <summary>A shop on six nodes after a day of work, with its dashboard and a browser. Tests must not change it.</summary>
[CollectionDefinition(Name)]
public sealed class SmallCluster : ICollectionFixture<SmallCluster>, IAsyncLifetime
{
    /// <summary>The name of the test collection.</summary>
    public const string Name = "small cluster";

    private static readonly ServiceWaitOptions Wait = new() { Timeout = TestLimits.Hang };

    private readonly Chromium _browser = new();
    private TestCluster _cluster = null!;
    private WebApplication _site = null!;

    public async ValueTask InitializeAsync()
    {
        var containers = new SimulatedContainers();
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = 3,
                Workers = 3,
                Executors = _ => [containers],
            }
        );
        await _cluster.Client.SetHeartbeatPeriodAsync(Heartbeats.LongPeriod);
        await DeployAsync(new SwarmClient(new CallOrigin("Docker API").AddTo(_cluster.Client.Invoker)));
        await _cluster.Client.Clients.CreateAsync("ci");
        var ana = new SwarmClient(new CallOrigin("dashboard", "ana").AddTo(_cluster.Client.Invoker));
        await (
            await ana.Services.UpdateAsync("shop_api", static spec => ServiceBuilder.From(spec).Image("shop/api:4.3").Limit(2, "512m"))
        ).WaitAsync(Wait);
        var reader = new SwarmClient(_cluster.Client.Invoker.Intercept(new EarlierDay(_cluster.State.GetByName<Service>("shop_web")!.Id)));

        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder
            .Services.AddSingleton<IHostLifetime, NoLifetime>()
            .AddSingleton(reader)
            .AddSingleton(CreateDay([.. _cluster.State.All<Node>()]));
        _site = builder.Build();
        _site.MapSwarmDashboard("").AllowAnonymous();
        await _site.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _browser.DisposeAsync();
        await _site.StopAsync();
        await _site.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    /// <summary>Opens a dashboard route. Services are identified by name instead of ID: <c>/services/shop_web</c>.</summary>
    internal async Task<Tab> OpenAsync(string hash, ViewPortOptions? screen = null, bool isDark = false)
    {
        IEnumerable<string> parts = hash.Split('/')
            .Select((part, i) => i == 2 ? _cluster.State.GetByName<Service>(part)?.Id ?? part : part);
        Tab tab = await Tab.OpenAsync(_browser, $"{_site.Urls.Single()}/#{string.Join('/', parts)}", screen, isDark);
        await tab.SeeAsync("h1");
        await tab.SeeNoneAsync(".empty", "Loading");
        return tab;
    }

    private static async Task DeployAsync(SwarmClient client)
    {
        static Annotations InShop(string name) => new() { Name = name, Labels = { [ObjectNaming.StackLabel] = "shop" } };
        ByteString data = ByteString.CopyFromUtf8("hidden");
        await client.Networks.CreateAsync(
            NetworkBuilder.Overlay("shop_back").Encrypted().Internal().Label(ObjectNaming.StackLabel, "shop")
        );
        await client.Secrets.CreateAsync(new SecretSpec { Annotations = InShop("shop_password"), Data = data });
        await client.Secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = "backup_key" },
                Data = data,
            }
        );
        await client.Configs.CreateAsync(new ConfigSpec { Annotations = InShop("shop_nginx"), Data = data });
        await client.Secrets.CreateVersionAsync("backup_key", data);
        ServiceBuilder[] running =
        [
            Create("shop_web", 12, "nginx:1.29")
                .Container(static c => c.Config("shop_nginx"))
                .Label(ScalingSettings.ReplicasLabel, "12..20")
                .Label(ScalingSettings.OnLabel, "cpu=70%"),
            Create("shop_api", 18, "shop/api:4.2").Update(parallelism: 18).Container(static c => c.Secret("shop_password")),
            Create("shop_database", 1, "postgres:18.1")
                .Container(static c => c.Secret("shop_password").Volume("shop_data", "/var/lib/postgresql")),
            Create("shop_cache", 3, "redis:8.2"),
            Create("reports_worker", 14, "shop/reports:1.2"),
            Create("reports_store", 2, "minio:2026.9").Container(static c => c.Volume("reports_files", "/data")),
        ];
        foreach (ServiceBuilder service in running)
        {
            await (await client.Services.CreateAsync(service)).WaitAsync(Wait);
        }

        await client.Services.CreateAsync(Create("reports_forecast", 8, "shop/forecast:1.0").Reserve(memory: "64g"));
        await client.Services.CreateAsync(Create("shop_admin", 0, "shop/admin:4.2").Network("shop_back").Publish(8080, 80));
        await client.Services.CreateAsync(ServiceBuilder.ReplicatedBatchJob("backup").Image("shop/backup:1").Schedule(Daily(hours: 5)));
        await client.Services.CreateAsync(
            ServiceBuilder.ReplicatedBatchJob("invoices").Image("shop/invoices:1").Schedule(Daily(hours: 13))
        );
    }

    private static string Daily(int hours) => $"0 {TimeProvider.System.GetUtcNow().AddHours(hours).Hour} * * *";

    private static ServiceBuilder Create(string name, int replicas, string image) =>
        ServiceBuilder.Replicated(name, replicas).Image(image).Label(ObjectNaming.StackLabel, name.Split('_')[0]);

    // The day includes a one-hour gap during which the dashboard was down.
    private static LoadHistory CreateDay(Node[] nodes)
    {
        var day = new LoadHistory();
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        double seconds = 0;
        foreach (int minute in Enumerable.Range(0, 24 * 60).Where(static m => m is < 300 or > 360))
        {
            double cpus =
                5
                + (15 * Math.Exp(-Math.Pow((minute - 1080) / 170.0, 2)))
                + (0.8 * Math.Sin(minute / 9.0))
                + (0.5 * Math.Sin(minute / 23.0));
            var all = new TaskUsage
            {
                NodeId = nodes[0].Id,
                NanoCpus = (long)(cpus * 1e9),
                CpuTime = Duration.FromTimeSpan(TimeSpan.FromSeconds(seconds += cpus * 60)),
                MemoryBytes = (long)((6 + (cpus / 4)) * (1 << 30)),
            };
            day.Add(now.AddMinutes(minute + 1 - (24 * 60)), new UsageReport { Tasks = { all } }, nodes);
        }

        return day;
    }
}

/// <summary>Returns canned scaling decisions and a certificate. Real ones would take hours of load and a CA.</summary>
internal sealed class EarlierDay(string serviceId) : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        if (request is not ListResourcesRequest { Filters.Kind: (ManagerRecords.ScalingKind or ManagerRecords.HostKind) and var kind })
        {
            return continuation(request, context);
        }

        ScalingDecision[] decisions =
        [
            new()
            {
                DecidedAt = After(-6),
                FromReplicas = 12,
                ToReplicas = 19,
                Reason = "cpu is 110% per task, target is 70%",
            },
            new()
            {
                DecidedAt = After(-2),
                FromReplicas = 19,
                ToReplicas = 12,
                Reason = "cpu is 41% per task, target is 70%",
            },
        ];
        var resource = new Resource
        {
            Kind = kind,
            Annotations = new Annotations { Name = $"{kind}.{serviceId}" },
            Payload =
                kind == ManagerRecords.ScalingKind
                    ? Any.Pack(new ScalingStatus { Decisions = { decisions } })
                    : Any.Pack(
                        new HostStatus
                        {
                            Host = "shop.example.com",
                            Services = { "shop_web" },
                            ExpiresAt = After(61 * 24),
                        }
                    ),
        };
        object response = new ListResourcesResponse { Resources = { resource } };
        return new(
            Task.FromResult((TResponse)response),
            Task.FromResult(new Metadata()),
            static () => default,
            static () => [],
            static () => { }
        );
    }

    private static Timestamp After(int hours) => Timestamp.FromDateTimeOffset(TimeProvider.System.GetUtcNow().AddHours(hours));
}
