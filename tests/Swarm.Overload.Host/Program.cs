// SPDX-License-Identifier: Apache-2.0
// An ordinary web application with jobs, keys, locks and leader-only work. A test can make it block its threads in several ways.
using System.Globalization;
using System.Reflection;
using System.Runtime.InteropServices;
using Swarm.Jobs;
using Swarm.Overload.Host;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
IConfigurationSection lab = builder.Configuration.GetSection("Lab");

// P/Invoke resolves symbols directly in libc, so LD_PRELOAD alone would not delay the Raft log's fdatasync.
if (lab["SlowDiskLibrary"] is { } library)
{
    NativeLibrary.SetDllImportResolver(Assembly.Load("Swarm.Unix"), (name, _, _) => name == "libc" ? NativeLibrary.Load(library) : 0);
}

// The monitor writes until the process exits, so the recorder is never disposed.
var recorder = new Recorder(lab.GetValue<int>("Host"), lab["Events"]!);
var knobs = new KnobFile(lab["Knobs"]!, recorder);
knobs.Read();

builder.Logging.ClearProviders().AddProvider(new EventLoggerProvider(recorder, knobs)).AddFilter("Microsoft", LogLevel.Warning);
builder.Services.AddSingleton(recorder).AddSingleton(knobs).AddSingleton<HostMonitor>().AddSingleton<Producer>();
builder.Services.AddHealthChecks().AddSwarmNode();

// Separate queues keep endless and blocking jobs from starving the quick ones, whose progress the tests check.
builder
    .Services.AddSwarmNode(builder.Configuration.GetSection("Swarm"))
    .AddJobQueue("quick")
    .AddJob<QuickJob, QuickHandler>(static job => job.Queue = "quick")
    .AddJobQueue("endless")
    .AddJob<EndlessJob, EndlessHandler>(static job => job.Queue = "endless")
    .AddJobQueue("blocking")
    .AddJob<BlockingJob, BlockingHandler>(static job => job.Queue = "blocking")
    .AddJobQueue("trial")
    .AddJob<TrialJob, TrialHandler>(static job => job.Queue = "trial")
    .AddKeyedWork<KeyWorker>("key")
    .AddLeaderOnly<LeaderWork>()
    .AddLocks()
    .AddBroadcast();
builder
    .Services.AddHostedService(static services => services.GetRequiredService<Producer>())
    .AddHostedService<LockUser>()
    .AddHostedService<Broadcaster>();

WebApplication app = builder.Build();
app.MapSwarmProbes();
TrialHandler.MapEndpoints(app);
app.MapGet("/block", (BlockMode mode) => Blocker.BlockPool(mode, knobs.RequestsReleased));
app.MapPost("/keys", (int count, IKeySet<KeyWorker> keys) =>
    keys.SetAsync(Enumerable.Range(0, count).Select(static i => i.ToString(CultureInfo.InvariantCulture)))
);
app.MapPost("/endless", (int count, Producer producer) => EnqueueAsync(producer, count, "endless", new EndlessJob()));
app.MapPost("/blocking", (int count, BlockMode mode, int milliseconds, Producer producer) =>
    EnqueueAsync(producer, count, "blocking", new BlockingJob(mode, milliseconds))
);

app.Services.GetRequiredService<HostMonitor>().Start();
app.Run();

Task EnqueueAsync<TRequest>(Producer producer, int count, string kind, TRequest request) =>
    Task.WhenAll(
        Enumerable.Range(0, count).Select(_ => producer.EnqueueAsync(kind, request, group: null, app.Lifetime.ApplicationStopping))
    );
