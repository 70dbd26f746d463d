// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests each service spec rule with both valid and invalid input.</summary>
public sealed class ServiceSpecRuleTests
{
    [Fact]
    public void SpecPresent_Accepted() => Specs.Check(static _ => { });

    [Fact]
    public void SpecPresent_Rejected() => SpecRules.SpecPresent.Rejects(static () => Specs.Check(static s => s.Task = null));

    [Fact]
    public void SpecSize_Accepted() => Specs.Check(static s => s.Annotations.Labels["big"] = new string('x', 255 * 1024));

    [Fact]
    public void SpecSize_Rejected()
    {
        SpecRules.SpecSize.Rejects(static () => Specs.Check(static s => s.Annotations.Labels["big"] = new string('x', 256 * 1024)));
        var node = new NodeSpec { Annotations = new Annotations { Labels = { ["big"] = new string('x', 256 * 1024) } } };
        SpecRules.SpecSize.Rejects(() => SpecValidator.Validate(node));
    }

    [Fact]
    public void NamePresent_Accepted() => Specs.Check(static s => s.Annotations.Name = "web");

    [Fact]
    public void NamePresent_Rejected() => SpecRules.NamePresent.Rejects(static () => Specs.Check(static s => s.Annotations = null));

    [Fact]
    public void NameForm_Accepted() => Specs.Check(static s => s.Annotations.Name = "a_b-9");

    [Theory]
    [InlineData("bad_name!")]
    [InlineData("-a")]
    [InlineData("a-")]
    [InlineData("a.b")]
    [InlineData("ä")]
    public void NameForm_Rejected(string value) => SpecRules.NameForm.Rejects(() => Specs.Check(s => s.Annotations.Name = value));

    [Fact]
    public void NameLength_Accepted() => Specs.Check(static s => s.Annotations.Name = new string('a', 63));

    [Fact]
    public void NameLength_Rejected() =>
        SpecRules.NameLength.Rejects(static () => Specs.Check(static s => s.Annotations.Name = new string('a', 64)));

    [Fact]
    public void PlacementLabel_Accepted() =>
        Specs.Check(static s =>
        {
            s.Annotations.Labels["swarm.ext.v1.placement-strategy"] = "binpack";
            s.Annotations.Labels["swarm.ext.v1.placement-priority"] = "-1000";
        });

    [Theory]
    [InlineData("swarm.ext.v1.placement-strategy", "random")]
    [InlineData("swarm.ext.v1.placement-priority", "high")]
    [InlineData("swarm.ext.v1.placement-priority", "1001")]
    public void PlacementLabel_Rejected(string label, string value) =>
        SpecRules.PlacementLabel.Rejects(() => Specs.Check(s => s.Annotations.Labels[label] = value));

    [Fact]
    public void ContainerLabel_Accepted() => Specs.CheckContainer(static c => c.Labels["swarm.ext.v1.devices"] = "/dev/fuse");

    [Theory]
    [InlineData("devices", "/dev/../etc")]
    [InlineData("disk-limit", "1")]
    [InlineData("privileged", "yes")]
    [InlineData("runtime", "")]
    public void ContainerLabel_Rejected(string label, string value) =>
        SpecRules.ContainerLabel.Rejects(() => Specs.CheckContainer(c => c.Labels["swarm.ext.v1." + label] = value));

    [Fact]
    public void StopDelayLabel_Accepted() => Specs.Check(static s => s.Annotations.Labels["swarm.ext.v1.stop-delay"] = "0.5");

    [Theory]
    [InlineData("2s")]
    [InlineData("-1")]
    [InlineData("301")]
    public void StopDelayLabel_Rejected(string value) =>
        SpecRules.StopDelayLabel.Rejects(() => Specs.Check(s => s.Annotations.Labels["swarm.ext.v1.stop-delay"] = value));

    [Fact]
    public void RestartMaxDelayLabel_Accepted() => Specs.Check(static s => s.Annotations.Labels["swarm.ext.v1.restart-max-delay"] = "300");

    [Theory]
    [InlineData("5m")]
    [InlineData("0")]
    [InlineData("4")]
    public void RestartMaxDelayLabel_Rejected(string value) =>
        SpecRules.RestartMaxDelayLabel.Rejects(() => Specs.Check(s => s.Annotations.Labels["swarm.ext.v1.restart-max-delay"] = value));

    [Fact]
    public void StartOrderLabel_Accepted() => Specs.Check(static s => s.Annotations.Labels["swarm.ext.v1.start-after"] = "database,cache");

    [Theory]
    [InlineData("")]
    [InlineData("data base")]
    public void StartOrderLabel_Rejected(string value) =>
        SpecRules.StartOrderLabel.Rejects(() => Specs.Check(s => s.Annotations.Labels["swarm.ext.v1.start-after"] = value));

    [Fact]
    public void JobLabel_Accepted() =>
        Specs.Check(static s =>
        {
            s.GlobalJob = new GlobalJob();
            s.Annotations.Labels["swarm.ext.v1.cron"] = "30 3 * * *";
            s.Annotations.Labels["swarm.ext.v1.job-history"] = "3";
        });

    [Theory]
    [InlineData("swarm.ext.v1.cron", "daily", true)]
    [InlineData("swarm.ext.v1.cron", "@daily", false)]
    [InlineData("swarm.ext.v1.cron-overlap", "skip", true)]
    [InlineData("swarm.ext.v1.job-history", "0", true)]
    [InlineData("swarm.ext.v1.job-history", "3", false)]
    public void JobLabel_Rejected(string label, string value, bool isBatchJob) =>
        SpecRules.BatchJobLabel.Rejects(() =>
            Specs.Check(s =>
            {
                if (isBatchJob)
                {
                    s.GlobalJob = new GlobalJob();
                }

                s.Annotations.Labels[label] = value;
            })
        );

    [Fact]
    public void ServiceMode_Accepted() => Specs.Check(static s => s.Global = new GlobalService());

    [Fact]
    public void ServiceMode_Rejected() => SpecRules.ServiceMode.Rejects(static () => Specs.Check(static s => s.ClearMode()));

    [Fact]
    public void ReplicaCount_Accepted() => Specs.Check(static s => s.Replicated.Replicas = 1_000_000);

    [Theory]
    [InlineData(1_000_001UL, false)]
    [InlineData(1_000_001UL, true)]
    [InlineData(ulong.MaxValue, false)]
    public void ReplicaCount_Rejected(ulong count, bool isBatchJob) =>
        SpecRules.ReplicaCount.Rejects(() =>
            Specs.Check(s =>
            {
                s.Replicated.Replicas = count;
                if (isBatchJob)
                {
                    s.ReplicatedJob = new ReplicatedJob { TotalCompletions = count };
                }
            })
        );

    [Fact]
    public void UpdateDelay_Accepted() => Specs.Check(static s => s.Update = new UpdateConfig { Delay = Specs.Seconds(0) });

    [Fact]
    public void UpdateDelay_Rejected() =>
        SpecRules.UpdateDelay.Rejects(static () => Specs.Check(static s => s.Update = new UpdateConfig { Delay = Specs.Seconds(-1) }));

    [Fact]
    public void UpdateMonitor_Accepted() => Specs.Check(static s => s.Rollback = new UpdateConfig { Monitor = Specs.Seconds(5) });

    [Fact]
    public void UpdateMonitor_Rejected() =>
        SpecRules.UpdateMonitor.Rejects(static () =>
            Specs.Check(static s => s.Rollback = new UpdateConfig { Monitor = Specs.Seconds(-1) })
        );

    [Fact]
    public void UpdateRatio_Accepted() =>
        Specs.Check(static s =>
        {
            s.Update = new UpdateConfig { MaxFailureRatio = 0 };
            s.Rollback = new UpdateConfig { MaxFailureRatio = 1 };
        });

    [Theory]
    [InlineData(1.01f)]
    [InlineData(-0.1f)]
    [InlineData(float.NaN)]
    public void UpdateRatio_Rejected(float value) =>
        SpecRules.UpdateRatio.Rejects(() => Specs.Check(s => s.Update = new UpdateConfig { MaxFailureRatio = value }));

    [Fact]
    public void JobUpdate_Accepted() => Specs.Check(static s => s.GlobalJob = new GlobalJob());

    [Fact]
    public void JobUpdate_Rejected() =>
        SpecRules.BatchJobUpdate.Rejects(static () =>
            Specs.Check(static s =>
            {
                s.ReplicatedJob = new ReplicatedJob();
                s.Update = new UpdateConfig();
            })
        );

    [Fact]
    public void DurationForm_Accepted() =>
        Specs.Check(static s =>
            s.Task.Restart = new RestartPolicy
            {
                Delay = new Duration { Seconds = 1, Nanos = 500_000_000 },
            }
        );

    [Theory]
    [InlineData(0, 1_000_000_000)]
    [InlineData(1, -1)]
    [InlineData(315_576_000_001, 0)]
    public void DurationForm_Rejected(long seconds, int nanos) =>
        SpecRules.DurationForm.Rejects(() =>
            Specs.Check(s =>
                s.Task.Restart = new RestartPolicy
                {
                    Delay = new Duration { Seconds = seconds, Nanos = nanos },
                }
            )
        );

    [Fact]
    public void EnumValue_Accepted() =>
        Specs.Check(static s => s.Update = new UpdateConfig { Order = UpdateConfig.Types.UpdateOrder.StartFirst });

    [Fact]
    public void EnumValue_Rejected() =>
        SpecRules.EnumValue.Rejects(static () =>
            Specs.Check(static s => s.Update = new UpdateConfig { Order = (UpdateConfig.Types.UpdateOrder)7 })
        );

    [Fact]
    public void PortRange_Accepted() => Specs.Check(static s => s.Endpoint = Port(1, 65535));

    [Theory]
    [InlineData(0, 80)]
    [InlineData(65536, 80)]
    [InlineData(80, 65536)]
    public void PortRange_Rejected(uint target, uint published) =>
        SpecRules.PortRange.Rejects(() => Specs.Check(s => s.Endpoint = Port(target, published)));

    [Fact]
    public void PortDuplicate_Accepted() =>
        Specs.Check(static s => s.Endpoint = new EndpointSpec { Ports = { Tcp(80, 8080), Udp(80, 8080) } });

    [Fact]
    public void PortDuplicate_Rejected() =>
        SpecRules.PortDuplicate.Rejects(static () =>
            Specs.Check(static s => s.Endpoint = new EndpointSpec { Ports = { Tcp(80, 8080), Tcp(81, 8080) } })
        );

    [Fact]
    public void PortIngressVip_Accepted() => Specs.Check(static s => s.Endpoint = Dnsrr(PortConfig.Types.PublishMode.Host));

    [Fact]
    public void PortIngressVip_Rejected() =>
        SpecRules.PortIngressVip.Rejects(static () => Specs.Check(static s => s.Endpoint = Dnsrr(PortConfig.Types.PublishMode.Ingress)));

    private static PortConfig Tcp(uint target, uint published) => new() { TargetPort = target, PublishedPort = published };

    private static PortConfig Udp(uint target, uint published) =>
        new()
        {
            TargetPort = target,
            PublishedPort = published,
            Protocol = PortConfig.Types.Protocol.Udp,
        };

    private static EndpointSpec Port(uint target, uint published) => new() { Ports = { Tcp(target, published) } };

    private static EndpointSpec Dnsrr(PortConfig.Types.PublishMode mode) =>
        new()
        {
            Mode = EndpointSpec.Types.ResolutionMode.Dnsrr,
            Ports =
            {
                new PortConfig
                {
                    TargetPort = 80,
                    PublishedPort = 80,
                    PublishMode = mode,
                },
            },
        };
}
