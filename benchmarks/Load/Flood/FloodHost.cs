// SPDX-License-Identifier: Apache-2.0
using Load.ClaimLoad;
using Load.Hosts;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Client;
using Swarm.Hosting;
using Swarm.Jobs;
using Swarm.Rpc;

namespace Load.Flood;

/// <summary>A manager that runs jobs and processes, and holds a lock. Its application can flood it from the inside.</summary>
internal sealed class FloodHost(string directory, string address, string peers) : SwarmJobHost(directory, address, peers)
{
    private readonly string _directory = directory;
    private readonly GcPauses _pauses = new();
    private FloodGenerator? _generator;
    private IClusterLock? _held;
    private int _lostLeases;
    private int _elections;

    private SwarmNode Node => Services.GetRequiredService<SwarmNode>();

    private SwarmClient Client => Services.GetRequiredService<SwarmClient>();

    // With a slot for every job of a batch, the CPU limits how many jobs run, and the backlog does not simply fill up.
    protected override void Configure(HostApplicationBuilder builder) =>
        AddNode(builder, concurrency: ClaimLimits.MaxBatch)
            .AddLocks()
            .UseProcessExecutor(options => options.StateDirectory = $"{_directory}-processes");

    protected override async Task<double> ExecuteAsync(string command, int count)
    {
        switch (command)
        {
            case "manager":
                return Node.Manager is null ? 0 : 1;
            case "leader":
                return Node.Manager is { Writer.IsLeading: true } ? 1 : 0;
            case "client-files":
                (await Client.Clients.CreateAsync("flood")).Save($"{_directory}-flood.swarm");
                (await Client.Clients.CreateAsync("operator")).Save($"{_directory}-operator.swarm");
                return 0;
            case "hold":
                _held = await Services.GetRequiredService<IClusterLocks>().AcquireAsync($"host-{Environment.ProcessId}");
                _held.Lost.Register(() => Interlocked.Increment(ref _lostLeases));
                Node.Manager!.Writer.LeadershipChanged += (_, _) => Interlocked.Increment(ref _elections);
                return 0;
            case "lost-leases":
                return _lostLeases;
            case "elections":
                return _elections;
            case "longest-pause":
                return _pauses.LongestSeconds;
            case "handled":
                return await base.ExecuteAsync(command, count);
            case "select":
                IJobClient jobs = Services.GetRequiredService<IJobClient>();
                _generator = new FloodGenerator(await FloodRequests.CreateAsync(FloodRequests.Kinds[count], Client, jobs));
                return 0;
            default:
                return await _generator!.ExecuteAsync(command, count);
        }
    }
}

/// <summary>An application outside the cluster that floods one manager.</summary>
internal sealed class FloodClient(string clientFile, string manager, bool isRaw) : CommandHost
{
    private readonly ClientFile _file = ClientFile.Load(clientFile);
    private FloodGenerator? _generator;

    // The job client uses the addresses in the file.
    protected override void Configure(HostApplicationBuilder builder) => builder.Services.AddSwarmJobClient(_file).AddJobSender<Mail>();

    protected override async Task<double> ExecuteAsync(string command, int count)
    {
        if (command != "select")
        {
            return await _generator!.ExecuteAsync(command, count);
        }

        string kind = FloodRequests.Kinds[count];
        var swarm = SwarmClient.Connect([manager], _file);
        IRpcConnection raw = new GrpcTransport()
            .CreateConnector(RpcTrust.Client(_file.Credentials))
            .Connect(manager, SwarmRoleNames.Manager);
        _generator = new FloodGenerator(
            isRaw
                ? await FloodRequests.CreateRawAsync(kind, swarm, raw.Invoker)
                : await FloodRequests.CreateAsync(kind, swarm, Services.GetRequiredService<IJobClient>())
        );
        return 0;
    }
}
