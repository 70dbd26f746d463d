// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.Orchestration;

public sealed class GatewayRollbackTests
{
    [Theory]
    [InlineData("old.example", "new.example")]
    [InlineData("other.example", "old.example")]
    public async Task AutomaticRollback_RestoresTheHostName_OnlyIfItIsFree(string ofOther, string expected)
    {
        var admission = new ServiceAdmission([new GatewayFeature()], new ManagerStatusList());
        await using var world = new World(new OrchestrationOptions { Admission = admission });
        world.AddNodes(3);
        ServiceSpec spec = WithHost(TestSpecs.Replicated("web", 3), "old.example");
        spec.Update = new UpdateConfig { FailureAction = UpdateConfig.Types.FailureAction.Rollback };
        string id = world.CreateService(spec);
        world.Advance(60);
        world.CreateService(WithHost(TestSpecs.Replicated("other", 0), ofOther));
        world.OnRun = static task => task.Spec.Container.Image == "web:2" ? TaskState.Failed : TaskState.Running;

        world.UpdateService(id, static s => WithHost(s.WithImage("web:2"), "new.example"));
        world.Advance(60);

        Service service = world.Service(id);
        Assert.Equal(UpdateStatus.Types.UpdateState.RollbackCompleted, service.UpdateStatus.State);
        Assert.Equal(["web:1", "web:1", "web:1"], world.Running(id).Select(static task => task.Spec.Container.Image));
        Assert.Equal(expected, service.Spec.Annotations.Labels[GatewayLabels.Host]);
    }

    private static ServiceSpec WithHost(ServiceSpec spec, string host) =>
        spec.WithAnnotations(spec.Annotations.WithLabels([new(GatewayLabels.Host, host)]));
}
