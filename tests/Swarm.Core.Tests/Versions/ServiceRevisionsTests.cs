// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

/// <summary>Tests a service's revision history when only part of it is stored.</summary>
public sealed class ServiceRevisionsTests
{
    [Fact]
    public void Complete_NewService_HasOneRevision()
    {
        var service = new Service
        {
            Id = "s",
            Spec = Spec("web:1"),
            SpecVersion = new() { Index = 5 },
        };

        ServiceRevision only = Assert.Single(ServiceRevisions.Complete(service, []));

        Assert.Equal((1UL, 5UL, service.Spec), (only.Number, only.SpecVersion, only.Spec));
        Assert.Same(only, ServiceRevisions.FindCurrent(service, [only]));
        Assert.Null(ServiceRevisions.FindPrevious(service, [only]));
    }

    [Fact]
    public void Complete_ChangedByAnotherManager_AddsTheSpecsOfTheService()
    {
        var stored = new ServiceRevision
        {
            Number = 4,
            SpecVersion = 10,
            Spec = Spec("web:1"),
            SelectedVersions = { ["secret/a"] = "x" },
        };
        Service service = Changed("web:2", 20, "web:3", 30);

        IReadOnlyList<ServiceRevision> history = ServiceRevisions.Complete(service, [stored]);

        Assert.Equal([(4UL, 10UL), (5UL, 20UL), (6UL, 30UL)], history.Select(static r => (r.Number, r.SpecVersion)));
        Assert.Equal("x", history[^1].SelectedVersions["secret/a"]);
        Assert.Equal(6UL, ServiceRevisions.FindCurrent(service, history)!.Number);
        Assert.Equal(5UL, ServiceRevisions.FindPrevious(service, history)!.Number);
    }

    [Fact]
    public void Redact_TraceOfACall_IsRemoved()
    {
        ServiceSpec spec = Spec("web:1");
        ServiceSpec traced = spec.Clone();
        (traced.Annotations ??= new Annotations()).Labels[TraceLabel.Name] = "00-1-2-01 3";
        spec.Annotations ??= new Annotations();

        Assert.Equal(spec, ServiceRevisions.Redact(traced));
        Assert.Same(spec, ServiceRevisions.Redact(spec));
    }

    [Fact]
    public void Complete_AfterARollback_KeepsTheOrder()
    {
        Service service = Changed("web:2", 30, "web:1", 20);

        IReadOnlyList<ServiceRevision> history = ServiceRevisions.Complete(service, []);

        Assert.Equal(["web:1", "web:2"], history.Select(static r => r.Spec.Task.Container.Image));
        Assert.Equal(1UL, ServiceRevisions.FindCurrent(service, history)!.Number);
    }

    [Fact]
    public void Complete_SameSpecWrittenAgain_IsTheSameRevision()
    {
        Service service = Changed("web:1", 20, "web:1", 30);

        ServiceRevision only = Assert.Single(ServiceRevisions.Complete(service, []));

        Assert.Same(only, ServiceRevisions.FindCurrent(service, [only]));
    }

    [Fact]
    public void Redact_CredentialsForRegistries_AreRemoved()
    {
        ServiceSpec spec = Spec("web:1");
        spec.Task.Container.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "secret" };

        Assert.Equal(Spec("web:1"), ServiceRevisions.Redact(spec));
        Assert.NotNull(spec.Task.Container.PullOptions);
    }

    [Fact]
    public void Read_ResourceOfAnotherProgram_IsIgnored()
    {
        Assert.Null(ServiceRevisions.Read(new Resource()));
        Assert.Null(ServiceRevisions.Read(new Resource { Payload = Any.Pack(new StringValue()) }));
        Any damaged = Any.Pack(new ServiceRevision { Number = 1 });
        damaged.Value = ByteString.CopyFrom(0xFF, 0xFF);
        Assert.Null(ServiceRevisions.Read(new Resource { Payload = damaged }));
        Assert.Null(ServiceRevisions.GetServiceId(new Resource { Annotations = new Annotations { Name = "other" } }));
    }

    private static Service Changed(string before, ulong beforeVersion, string after, ulong afterVersion) =>
        new()
        {
            Id = "s",
            PreviousSpec = Spec(before),
            PreviousSpecVersion = new() { Index = beforeVersion },
            Spec = Spec(after),
            SpecVersion = new() { Index = afterVersion },
        };

    private static ServiceSpec Spec(string image) => new() { Task = new TaskSpec { Container = new ContainerSpec { Image = image } } };
}
