// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests.Requests;

public sealed class LoadReporterTests
{
    private const string TooOld = "ScalingNotSupported";

    private readonly FakeManager _manager = new("a:1") { HasRequests = true };
    private readonly RecordedLog _log = new();
    private readonly TaskCompletionSource<ReportLoadResponse> _firstResponse = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly AgentWorld _world;

    public LoadReporterTests()
    {
        _world = new AgentWorld(17, _manager) { Logger = _log };
        _manager.Assign();
        _manager.LoadResponse = _firstResponse.Task;
        _world.Start();
        _world.Until(() => _manager.Scaling is not null, "the stream of autoscaled services");
        SendList();
        _world.Until(() => _manager.LoadReports.Count == 1, "a report");
        _manager.LoadResponse = Task.FromResult(new ReportLoadResponse());
    }

    [Fact]
    public void LoadReporter_OlderManager_WarnsOnce_AndReportsAgainInTheNextSession()
    {
        RejectFirstReport();
        _world.For(TimeSpan.FromMinutes(1));
        Assert.Single(_manager.LoadReports);

        FakeStream<ScaledServices> first = _manager.Scaling!;
        _manager.Session.CloseStreams(StatusCode.Unavailable, "the manager restarts");
        _world.Until(() => _manager.Scaling != first, "a new stream");
        Assert.False(_manager.LastFollowRequest!.HasScaledServices);
        SendList();

        _world.Until(() => _manager.LoadReports.Count == 3, "two more reports");
        Assert.Equal("web", Assert.Single(_manager.LoadReports[2].Services).ServiceId);
        Assert.Single(_log.Events, static name => name == TooOld);
    }

    [Fact]
    public void LoadReporter_RejectionAfterTheListOfANewerLeader_KeepsTheList()
    {
        SendList();
        _world.For(TimeSpan.FromMilliseconds(100));

        RejectFirstReport();

        _world.Until(() => _manager.LoadReports.Count == 3, "two more reports");
        Assert.DoesNotContain(TooOld, _log.Events);
    }

    private void RejectFirstReport() =>
        _firstResponse.SetException(new RpcException(new Status(StatusCode.Unimplemented, "unknown service")));

    private void SendList() =>
        _manager.Scaling!.Send(
            new ScaledServices
            {
                Services =
                {
                    new ScaledService { ServiceId = "web", CountsConnections = true },
                },
            }
        );
}
