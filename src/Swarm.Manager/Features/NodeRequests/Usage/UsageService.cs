// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service that reports CPU and memory usage. Runs <see cref="UsageMachine"/>. Thread-safe.</summary>
internal sealed class UsageService : Usage.UsageBase, IStartable
{
    private readonly UsageMachine _machine = new();
    private readonly NodeSwitchboard _nodes;
    private readonly LeaderMachineRunner _runner;
    private CancellationTokenSource _sampling = new();

    public UsageService(StoreWriter writer, NodeSwitchboard nodes, ILogger logger)
    {
        _nodes = nodes;
        _runner = new LeaderMachineRunner(writer, nodes.Mailbox, _machine, logger, Execute);
    }

    public void Start() => _runner.Start();

    public override Task Read(ReadUsageRequest request, IServerStreamWriter<UsageReport> responseStream, ServerCallContext context) =>
        _runner.ServeAsync(responseStream, (stream, now) => _machine.ReadUsage(stream, request, now), context.CancellationToken);

    public ValueTask DisposeAsync() => _runner.DisposeAsync();

    private void Execute(MachineOutput output)
    {
        if (output is StartSampling start)
        {
            _nodes.Mailbox.Observe(SampleAsync(start.NodeId, _sampling.Token));
        }
        else
        {
            _sampling.Cancel();
            _sampling = new CancellationTokenSource();
        }
    }

    private async Task SampleAsync(string nodeId, CancellationToken stop)
    {
        try
        {
            await _nodes.RunAsync(closed => ReadReportsAsync(nodeId, closed), stop);
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException or IOException)
        {
            // Reports list the node as missing.
        }

        if (!stop.IsCancellationRequested)
        {
            _runner.Step(_ => _machine.OnSamplingFailed(nodeId));
        }
    }

    private async Task ReadReportsAsync(string nodeId, CancellationToken closed)
    {
        if (await _nodes.ReachAsync(nodeId, askOthers: true, closed) is not { } pipe)
        {
            return;
        }

        var request = new TaskRequest { MeasureUsage = Duration.FromTimeSpan(UsageMachine.Interval) };
        await using TaskChannel channel = pipe.Open(request, _nodes.Mailbox.Time);
        while (true)
        {
            ReadOnlyMemory<byte> bytes = await channel.ReadInputAsync(NodePipe.MaxResultBytes, closed);
            UsageReport report = UsageReport.Parser.ParseFrom(bytes.Span);
            _runner.Step(now => _machine.ReportUsage(nodeId, report.Tasks, now, report.Machines.FirstOrDefault()));
        }
    }
}
