// SPDX-License-Identifier: Apache-2.0
using NuGet.Versioning;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests.Work;

/// <summary>Tests which service declaration wins.</summary>
public sealed class ServiceDeclarationTests
{
    [Theory]
    [InlineData("1.4.0", 3, nameof(DeclarationStatus.Current))]
    [InlineData("1.10.0", 3, nameof(DeclarationStatus.Newer))]
    [InlineData("1.3.9", 5, nameof(DeclarationStatus.Outdated))]
    [InlineData("1.4.0", 5, nameof(DeclarationStatus.Changed))]
    public void GetStatus_ComparesTheVersion_ThenTheSpec(string version, ulong replicas, string expected)
    {
        ServiceSpec stored = Declare("1.4.0", 3).Spec;

        Assert.Equal(expected, Declare(version, replicas).GetStatus(stored).ToString());
    }

    [Fact]
    public void GetStatus_ServiceThatAnOperatorScaled_IsCurrent()
    {
        ServiceSpec stored = Declare("1.4.0", 3).Spec.Clone();
        stored.Replicated.Replicas = 10;

        Assert.Equal(DeclarationStatus.Current, Declare("1.4.0", 3).GetStatus(stored));
    }

    [Fact]
    public void GetStatus_ServiceThatNoProgramDeclared_IsForeign()
    {
        var stored = new ServiceSpec { Annotations = new Annotations { Name = "mailer" } };

        Assert.Equal(DeclarationStatus.Foreign, Declare("1.4.0", 3).GetStatus(stored));
    }

    [Fact]
    public void ApplyTo_ReplacesAnOlderSpec_AndKeepsANewerOne()
    {
        ServiceSpec stored = Declare("1.4.0", 3).Spec.Clone();
        stored.Endpoint = new EndpointSpec();

        Declare("2.0.0", 5).ApplyTo(stored);
        Assert.Equal(Declare("2.0.0", 5).Spec, stored);

        Declare("1.9.0", 1).ApplyTo(stored);
        Assert.Equal(5UL, stored.Replicated.Replicas);
    }

    [Theory]
    [InlineData("1.0.0", "1.0.0", 5, false, true)]
    [InlineData("1.0.0", "1.0.0", 3, false, false)]
    [InlineData("1.4.0", "1.4.0", 5, false, false)]
    [InlineData("1.4.0", "1.0.0", 5, false, false)]
    [InlineData("1.4.0", "1.4.0", 5, true, true)]
    [InlineData("1.4.0", "1.4.0", 3, true, false)]
    [InlineData("1.4.0", "1.3.0", 3, true, true)]
    public void Replaces_StartedProgram_WinsOnlyWhereNobodyIncreasesVersions(
        string before,
        string version,
        ulong replicas,
        bool isDevelopment,
        bool expected
    )
    {
        ServiceSpec stored = Declare(before, 3).CreateSpec(new ApplicationStart(DateTimeOffset.UnixEpoch.AddHours(1), true, isDevelopment));

        // This host's clock is an hour behind.
        Assert.Equal(
            expected,
            Declare(version, replicas).Replaces(stored, new ApplicationStart(DateTimeOffset.UnixEpoch, true, isDevelopment))
        );
    }

    [Fact]
    public void ApplyTo_HostsWithDifferentCodeArePromotedByTurns_TheLastStartStays()
    {
        static ApplicationStart Promoted(int startHour) =>
            new(DateTimeOffset.UnixEpoch.AddHours(startHour), IsNow: false, IsDevelopment: false);
        ServiceSpec stored = Declare("1.0.0", 3).CreateSpec(Promoted(1));

        Declare("1.0.0", 5).ApplyTo(stored, Promoted(3));
        Declare("1.0.0", 3).ApplyTo(stored, Promoted(1));
        Declare("1.0.0", 4).ApplyTo(stored, Promoted(2));

        Assert.Equal(5UL, stored.Replicated.Replicas);
    }

    [Fact]
    public void Spec_WorkOfTheProgram_NeedsANodeWithThisVersion_OtherTasksDoNot()
    {
        ServiceDeclaration declaration = Declare("1.4.0", 3);
        var container = new ServiceDeclaration(
            new ServiceSpec
            {
                Annotations = new Annotations { Name = "web" },
                Task = new TaskSpec { Container = new ContainerSpec { Image = "nginx" } },
            },
            ApplicationBuild.Version
        );

        Assert.Equal([$"engine.labels.{declaration.EngineLabel} == 1.4.0"], declaration.Spec.Task.Placement.Constraints);
        Assert.Null(container.Spec.Task.Placement);
    }

    private static ServiceDeclaration Declare(string version, ulong replicas)
    {
        Assert.True(NuGetVersion.TryParse(version, out NuGetVersion? parsed));
        return new ServiceDeclaration(
            new ServiceSpec
            {
                Annotations = new Annotations { Name = "mailer" },
                Task = new TaskSpec { Generic = InProcessExecutor.Pack(new InProcessSpec { Name = "mailer" }) },
                Replicated = new ReplicatedService { Replicas = replicas },
            },
            parsed
        );
    }
}
