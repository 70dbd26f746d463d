// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests that a new spec goes through the same admission rules, whatever produced it.</summary>
public sealed class ServiceAdmissionTests
{
    private static readonly Dictionary<string, string> RuleOfConflict = new()
    {
        ["removed secret"] = ControlRules.SecretFound.Id,
        ["removed config"] = ControlRules.ConfigFound.Id,
        ["removed network"] = ControlRules.NetworkFound.Id,
        ["taken port"] = ControlRules.PortTaken.Id,
        ["taken host name"] = GatewayRules.HostTaken.Id,
    };

    public static MatrixTheoryData<string, string> CausesAndConflicts => new(Enum.GetNames<SpecCause>(), RuleOfConflict.Keys);

    [Theory]
    [MemberData(nameof(CausesAndConflicts))]
    public async Task Spec_ThatNoLongerFitsIntoTheCluster_IsNeverWritten(string causeName, string conflict)
    {
        SpecCause cause = Enum.Parse<SpecCause>(causeName);
        using ControlHarness harness = await StartAsync();
        var service = new Service { Id = cause == SpecCause.Create ? "" : "web", Spec = Specs.Service() };
        if (cause is not (SpecCause.Create or SpecCause.Restore))
        {
            service = await harness.PutAsync(service);
        }

        var change = new SpecRequest(cause, service, UseEverything()) { Backup = cause == SpecCause.Restore ? harness.State : null };
        harness.Admission.Admit(harness.State, change);
        await harness.Writer.SubmitAsync("conflict", tx => Cause(conflict, tx));
        StoreView before = harness.State;

        Exception? error = await Record.ExceptionAsync(() => WriteAsync(harness, change));

        if (cause == SpecCause.AutomaticRollback && conflict == "taken host name")
        {
            Assert.Null(error);
            Assert.Equal(before.Get<Service>("web")!.Spec.Annotations, harness.State.Get<Service>("web")!.Spec.Annotations);
            return;
        }

        Assert.Equal(RuleOfConflict[conflict], Assert.IsType<SwarmException>(error).Reason);
        Assert.Same(before, harness.State);
    }

    [Theory]
    [InlineData("Scaling", true)]
    [InlineData("NewVersion", true)]
    [InlineData("AutomaticRollback", true)]
    [InlineData("Update", false)]
    public async Task Service_ViolatesARuleAlready_OnlyTheManagersCanStillChangeIt(string cause, bool isAccepted)
    {
        using ControlHarness harness = await StartAsync();
        Service service = await harness.PutAsync(new Service { Id = "web", Spec = UseEverything() });
        await harness.Writer.SubmitAsync("conflict", static tx => Cause("removed config", tx));
        ServiceSpec larger = service.Spec.WithReplicated(new ReplicatedService { Replicas = 7 });

        await Record.ExceptionAsync(() => WriteAsync(harness, new SpecRequest(Enum.Parse<SpecCause>(cause), service, larger)));

        Assert.Equal(isAccepted, harness.State.Get<Service>("web")!.Spec.Replicated.Replicas == 7);
    }

    [Theory]
    [InlineData("removed secret", "removed config")]
    [InlineData("removed network", "removed config")]
    [InlineData("taken port", "removed config")]
    public async Task AutomaticRollback_ServiceViolatesOneRuleAlready_IsRejectedByAnother(string old, string added)
    {
        using ControlHarness harness = await StartAsync();
        ServiceSpec stored = UseEverything();
        stored.Task.Container.Configs.Clear();
        Service service = await harness.PutAsync(new Service { Id = "web", Spec = stored });
        await harness.Writer.SubmitAsync("old", tx => Cause(old, tx));
        await harness.Writer.SubmitAsync("added", tx => Cause(added, tx));

        var change = new SpecRequest(SpecCause.AutomaticRollback, service, UseEverything());
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => WriteAsync(harness, change));

        Assert.Equal(RuleOfConflict[added], error.Reason);
    }

    private static async Task<ControlHarness> StartAsync()
    {
        ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutAsync(new Secret { Id = "secret", Spec = Specs.Secret("password") });
        await harness.PutAsync(new Config { Id = "config", Spec = Specs.Config("settings") });
        await harness.PutAsync(
            new Network
            {
                Id = "network",
                Spec = new NetworkSpec { Annotations = new Annotations { Name = "inside" } },
            }
        );
        return harness;
    }

    private static Task WriteAsync(ControlHarness harness, SpecRequest change) => harness.Writer.SubmitAsync("write", tx =>
        {
            harness.Admission.Write(tx, change);
        });

    private static ServiceSpec UseEverything()
    {
        ServiceSpec spec = Specs.Service();
        spec.Task.Container.Secrets.Add(new SecretReference { SecretId = "secret", SecretName = "password" });
        spec.Task.Container.Configs.Add(new ConfigReference { ConfigId = "config", ConfigName = "settings" });
        spec.Task.Networks.Add(new NetworkAttachmentConfig { Target = "network" });
        spec.Endpoint = PublishPort();
        spec.Annotations.Labels[GatewayLabels.Host] = "shop.example";
        return spec;
    }

    private static EndpointSpec PublishPort() =>
        new()
        {
            Ports =
            {
                new PortConfig
                {
                    TargetPort = 80,
                    PublishedPort = 8080,
                    PublishMode = PortConfig.Types.PublishMode.Host,
                },
            },
        };

    private static void Cause(string conflict, IStoreTransaction tx)
    {
        var other = new Service { Id = "other", Spec = Specs.Service("other") };
        switch (conflict)
        {
            case "removed secret":
                tx.Remove<Secret>("secret");
                return;
            case "removed config":
                tx.Remove<Config>("config");
                return;
            case "removed network":
                tx.Remove<Network>("network");
                return;
            case "taken port":
                other.Spec.Endpoint = PublishPort();
                other.Spec.Endpoint.Ports[0].PublishMode = PortConfig.Types.PublishMode.Ingress;
                break;
            default:
                other.Spec.Annotations.Labels[GatewayLabels.Host] = "shop.example";
                break;
        }

        tx.Create(other);
    }
}
