// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.ControlApi;

public sealed class TaskSpecRuleTests
{
    [Fact]
    public void RuntimePresent_Accepted() =>
        Specs.Check(static s => s.Task = new TaskSpec { Container = new ContainerSpec { Image = "nginx" } });

    [Fact]
    public void RuntimePresent_Rejected() =>
        SpecRules.RuntimePresent.Rejects(static () => Specs.Check(static s => s.Task = new TaskSpec()));

    [Fact]
    public void RuntimeKnown_Accepted() => Specs.CheckProcess(static _ => { });

    [Fact]
    public void RuntimeKnown_Rejected() =>
        SpecRules.RuntimeKnown.Rejects(static () =>
            Specs.Check(static s => s.Task = new TaskSpec { Attachment = new NetworkAttachmentSpec { ContainerId = "c" } })
        );

    [Fact]
    public void CpuFloor_Accepted() => Specs.Check(static s => s.Task.Resources = Reserve(nanoCpus: 1_000_000));

    [Theory]
    [InlineData(999_999)]
    [InlineData(-1)]
    public void CpuFloor_Rejected(long value) =>
        SpecRules.CpuFloor.Rejects(() => Specs.Check(s => s.Task.Resources = Reserve(nanoCpus: value)));

    [Fact]
    public void MemoryFloor_Accepted() => Specs.Check(static s => s.Task.Resources = Reserve(memory: 4 << 20));

    [Theory]
    [InlineData((4 << 20) - 1)]
    [InlineData(-1)]
    public void MemoryFloor_Rejected(long value) =>
        SpecRules.MemoryFloor.Rejects(() => Specs.Check(s => s.Task.Resources = Reserve(memory: value)));

    [Fact]
    public void GenericResource_Accepted() =>
        Specs.Check(static s => s.Task.Resources = Generic(Count("gpu", 2), Count("ssd", 1), Count("gpu", 1), Named("gpu", "test")));

    [Fact]
    public void GenericResource_Rejected()
    {
        SpecRules.GenericResource.Rejects(static () => Specs.Check(static s => s.Task.Resources = Generic(Named("gpu", ""))));
        SpecRules.GenericResource.Rejects(() => Specs.Check(static s => s.Task.Resources = Generic(Count("gpu", 0))));
    }

    [Theory]
    [InlineData("A=")]
    [InlineData("A={{.Task.Slot}}")]
    public void TextLength_Accepted(string variable) =>
        Specs.CheckContainer(c => c.Env.Add(variable + new string('x', 131_071 - variable.Length)));

    [Fact]
    public void TextLength_Rejected()
    {
        string text = "é" + new string('x', 131_070);
        SpecRules.TextLength.Rejects(() => Specs.CheckContainer(c => c.Env.Add("A=" + text[1..])));
        SpecRules.TextLength.Rejects(() => Specs.CheckContainer(c => c.Env.Add(text)));
        SpecRules.TextLength.Rejects(() => Specs.CheckContainer(c => c.Command.Add(text)));
        SpecRules.TextLength.Rejects(() => Specs.CheckContainer(c => c.Args.Add(text)));
        SpecRules.TextLength.Rejects(() => Specs.CheckContainer(c => c.Healthcheck = new HealthConfig { Test = { "CMD-SHELL", text } }));
        SpecRules.TextLength.Rejects(() => Specs.CheckProcess(p => p.Args.Add(text)));
        SpecRules.TextLength.Rejects(() => Specs.CheckProcess(p => p.Env.Add("A=" + text)));
    }

    [Fact]
    public void RestartDelay_Accepted() => Specs.Check(static s => s.Task.Restart = new RestartPolicy { Delay = Specs.Seconds(0) });

    [Fact]
    public void RestartDelay_Rejected() =>
        SpecRules.RestartDelay.Rejects(static () =>
            Specs.Check(static s => s.Task.Restart = new RestartPolicy { Delay = Specs.Seconds(-1) })
        );

    [Fact]
    public void RestartWindow_Accepted() => Specs.Check(static s => s.Task.Restart = new RestartPolicy { Window = Specs.Seconds(3600) });

    [Fact]
    public void RestartWindow_Rejected() =>
        SpecRules.RestartWindow.Rejects(static () =>
            Specs.Check(static s => s.Task.Restart = new RestartPolicy { Window = Specs.Seconds(-1) })
        );

    [Fact]
    public void Constraint_Accepted() =>
        Specs.Check(static s => s.Task.Placement = new Placement { Constraints = { "node.role==worker", "node.labels.x != y" } });

    [Theory]
    [InlineData("node.role=worker")]
    [InlineData("node.role>worker")]
    [InlineData("==x")]
    public void Constraint_Rejected(string value) =>
        SpecRules.Constraint.Rejects(() => Specs.Check(s => s.Task.Placement = new Placement { Constraints = { value } }));

    [Fact]
    public void DriverName_Accepted() => Specs.Check(static s => s.Task.LogDriver = new Driver { Options = { ["max-size"] = "1m" } });

    [Fact]
    public void DriverName_Rejected() =>
        SpecRules.DriverName.Rejects(static () =>
            SpecValidator.Validate(
                new NetworkSpec
                {
                    Annotations = new() { Name = "back" },
                    DriverConfig = new Driver(),
                }
            )
        );

    [Fact]
    public void ResourceReference_Accepted() =>
        Specs.Check(static s => s.Task.ResourceReferences.Add(Reference("id", ResourceType.Secret)));

    [Fact]
    public void ResourceReference_Rejected()
    {
        SpecRules.ResourceReference.Rejects(static () =>
            Specs.Check(static s => s.Task.ResourceReferences.Add(Reference("", ResourceType.Secret)))
        );
        SpecRules.ResourceReference.Rejects(static () =>
            Specs.Check(static s => s.Task.ResourceReferences.Add(Reference("id", ResourceType.Task)))
        );
    }

    [Fact]
    public void GenericKind_Accepted() => Specs.Check(static s => s.Task = Kind("vms"));

    [Theory]
    [InlineData("vm")]
    [InlineData("container")]
    [InlineData("Attachment")]
    public void GenericKind_Rejected(string value) => SpecRules.GenericKind.Rejects(() => Specs.Check(s => s.Task = Kind(value)));

    [Fact]
    public void GenericPayload_Accepted() => Specs.Check(static s => s.Task = Kind("vms"));

    [Fact]
    public void GenericPayload_Rejected() =>
        SpecRules.GenericPayload.Rejects(static () =>
            Specs.Check(static s => s.Task = new TaskSpec { Generic = new GenericRuntimeSpec { Kind = "vms" } })
        );

    private static ResourceRequirements Reserve(long nanoCpus = 0, long memory = 0) =>
        new()
        {
            Reservations = new Resources { NanoCpus = nanoCpus, MemoryBytes = memory },
        };

    private static ResourceRequirements Generic(params GenericResource[] resources) =>
        new() { Reservations = new Resources { Generic = { resources } } };

    private static GenericResource Count(string kind, long count) =>
        new()
        {
            DiscreteResourceSpec = new DiscreteGenericResource { Kind = kind, Value = count },
        };

    private static GenericResource Named(string kind, string value) =>
        new()
        {
            NamedResourceSpec = new NamedGenericResource { Kind = kind, Value = value },
        };

    private static ResourceReference Reference(string id, ResourceType type) => new() { ResourceId = id, ResourceType = type };

    private static TaskSpec Kind(string kind) =>
        new()
        {
            Generic = new GenericRuntimeSpec { Kind = kind, Payload = Any.Pack(new Annotations()) },
        };
}
