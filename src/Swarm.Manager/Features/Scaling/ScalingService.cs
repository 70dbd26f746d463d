// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service that receives load reports. Runs <see cref="ScalingMachine"/> in its mailbox. Thread-safe.</summary>
internal sealed partial class ScalingService : Scaling.ScalingBase, IStartable
{
    private readonly ScalingMachine _machine;
    private readonly LeaderMachineRunner _runner;
    private readonly ServiceAdmission _admission;
    private readonly ScaledServicesFeed _feed;
    private readonly ILogger _logger;

    /// <summary>Creates the service. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="admission">Writes new replica counts.</param>
    /// <param name="feed">Sends the list of autoscaled services to all nodes.</param>
    /// <param name="mailbox">The mailbox that runs the state machine.</param>
    /// <param name="logger">Logs scaling decisions and problems.</param>
    public ScalingService(StoreWriter writer, ServiceAdmission admission, ScaledServicesFeed feed, Mailbox mailbox, ILogger logger)
    {
        _admission = admission;
        _machine = new ScalingMachine(() => writer.Committed);
        _feed = feed;
        _logger = logger;
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, logger, Execute);
    }

    /// <summary>Starts processing store changes.</summary>
    public void Start() => _runner.Start();

    public override Task Follow(
        FollowScaledServicesRequest request,
        IServerStreamWriter<ScaledServices> responseStream,
        ServerCallContext context
    ) => _feed.FollowAsync(request, responseStream, context, context.CancellationToken);

    public override async Task<ReportLoadResponse> Report(ReportLoadRequest request, ServerCallContext context)
    {
        string nodeId = context.GetCaller().NodeId;
        return await _runner.Mailbox.InvokeAsync(() =>
            _runner.Step(now =>
            {
                _machine.Report(nodeId, request.Services, now);
                return new ReportLoadResponse();
            })
        );
    }

    public ValueTask DisposeAsync() => _runner.DisposeAsync();

    private void Execute(MachineOutput output)
    {
        if (output is not ScalingWrite write)
        {
            _feed.Publish(((ScaledServicesChange)output).List);
            return;
        }

        bool isWritten = false;
        string name = write.Service.Spec.Annotations.Name;
        _runner.Post(
            "scaling",
            tx => isWritten = write.Apply(tx, _admission),
            (error, now) =>
            {
                isWritten &= error is null;
                if (write.Decision is { } decision)
                {
                    _machine.OnWritten(write.Service.Id, isWritten, now);
                    if (isWritten)
                    {
                        LogScaled(_logger, name, decision.FromReplicas, decision.ToReplicas, decision.Reason);
                    }
                }
                else if (isWritten && write.Problem is { Text.Length: > 0 } problem)
                {
                    LogProblem(_logger, name, problem.Text);
                }
            }
        );
    }

    [LoggerMessage(
        EventId = 260,
        EventName = "ServiceScaled",
        Level = LogLevel.Information,
        Message = "Scaled service {Service} from {From} to {To}: {Reason}"
    )]
    private static partial void LogScaled(ILogger logger, string service, ulong from, ulong to, string reason);

    [LoggerMessage(
        EventId = 261,
        EventName = "ScalingProblem",
        Level = LogLevel.Warning,
        Message = "Service {Service} cannot scale: {Problem}"
    )]
    private static partial void LogProblem(ILogger logger, string service, string problem);
}
