// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Manager.Tests.EndToEnd;

public sealed class ManagerFeatureTests
{
    [Fact]
    public void Manager_WithoutScalingAndGateways_RunsAndUpdatesAService()
    {
        var world = new ManagerWorld(
            features: [.. SwarmManager.DefaultFeatures.Where(static f => f is not (ScalingFeature or GatewayFeature))]
        );
        world.JoinedNode();
        string id = world.CreateService("web", 3).Id;
        world.Until(() => world.Running(id).Count == 3);
        Service stored = world.State.Get<Service>(id)!;
        ServiceSpec spec = stored.Spec.Clone();
        spec.Task.Container.Image = "nginx:2";

        // The feature would reject this label.
        spec.Annotations.Labels[GatewayLabels.Host] = "not a valid host name";
        var request = new UpdateServiceRequest
        {
            ServiceId = id,
            ServiceVersion = stored.Meta.Version,
            Spec = spec,
        };
        world.Ask(async () => await world.Control.UpdateServiceAsync(request));

        world.Until(() => world.Running(id).Count(static task => task.Spec.Container.Image == "nginx:2") == 3);
    }
}
