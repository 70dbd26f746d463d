// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler.Tests;

public sealed class IsolationPlacementTests
{
    private readonly Node _node = Make.Node("a");
    private readonly ServiceBuilder _service = ServiceBuilder.Global("web").Image("busybox");

    [Fact]
    public void MissingCapability_NamesTheSettingAndTheOption()
    {
        _service.Container(static c => c.Device("/dev/a.b_c"));
        Advertise(NodeCapabilities.Device("/dev/a/b_c"));
        Assert.Matches(@"device '/dev/a\.b_c' is not allowed.*AllowedDevices", Check()!.Text);

        Advertise(NodeCapabilities.Device("/dev/a.b_c"));
        Assert.Null(Check());
    }

    [Fact]
    public void Capability_OutlastsAnEngineOutage()
    {
        _service.Container(static c => c.Privileged());
        Advertise(NodeCapabilities.Privileged);
        _node.Description = new NodeDescription().Complete(_node.Description);

        Assert.Null(Check());
    }

    [Fact]
    public void UnreachableEngine_NamesDocker()
    {
        _service.Container(static c => c.Privileged());
        _node.Description = null;

        Assert.Contains("cannot reach Docker", Check()!.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, "", "ci", false)]
    [InlineData(null, "ci", "ci", true)]
    [InlineData("ci", "", "ci", true)]
    [InlineData(null, "ci", null, false)]
    [InlineData("ci", "", null, false)]
    [InlineData("gpu", "ci", "ci", false)]
    public void Reservation_MustMatchBothWays(string? label, string option, string? requested, bool fits)
    {
        _service.OnReservedNodes("replaced").OnReservedNodes(requested);
        _node.Description.Engine.Labels[ReservedNodes.Label] = option;
        if (label is not null)
        {
            _node.Spec.Annotations.Labels[ReservedNodes.Label] = label;
        }

        Assert.Equal(fits, Check() is null);
    }

    private void Advertise(string capability) => _node.Description.Engine.Labels[NodeCapabilities.Label(capability)] = "true";

    private PlacementFailure? Check() =>
        new TaskPlacer(Make.Nodes(_node)).Check(Make.Pending("t", with: t => t.Spec = _service.Build().Task).WithNodeId("a")).Failure;
}
