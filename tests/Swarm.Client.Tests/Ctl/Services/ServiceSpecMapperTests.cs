// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Samples.Swarmctl;
using static Swarm.Ctl.Tests.TypedServices;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the conversion of options into specs.</summary>
public sealed class ServiceSpecMapperTests
{
    [Fact]
    public void Create_NameAndImage_SetNothingElse() =>
        Assert.Equal(TestObjects.Spec("web", replicas: 1), Create("--name web --image busybox:local"));

    [Fact]
    public void Create_IsolationFlags_MatchTheBuilder()
    {
        ServiceSpec expected = TestObjects.Spec("web", replicas: 1);
        new ServiceBuilder(expected)
            .OnReservedNodes("ci")
            .Container(static c => c.Runtime("runsc").Privileged().Device("/dev/kvm").DiskLimit("1g"));

        Assert.Equal(
            expected,
            Create(
                "--name web --image busybox:local --on-reserved-nodes ci "
                    + "--container-runtime runsc --privileged --device /dev/kvm --limit-disk 1g"
            )
        );
    }

    [Fact]
    public void Create_Process_HasItsSpecAsPayload()
    {
        ServiceSpec spec = Create(
            "--name",
            "web",
            "--runtime",
            "process",
            "--command",
            "/bin/sleep",
            "--args=-n",
            "--args",
            "5",
            "--args",
            "a,b",
            "--env",
            "A=1",
            "--dir",
            "/tmp",
            "--user",
            "www-data",
            "--stop-signal",
            "SIGINT",
            "--stop-grace-period",
            "1m30s",
            "--replicas",
            "5",
            "--running-when-listening"
        );

        Assert.Equal("process", spec.Task.Generic.Kind);
        Assert.Equal(5UL, spec.Replicated.Replicas);
        Assert.Equal(
            new ProcessSpec
            {
                Command = "/bin/sleep",
                Args = { "-n", "5", "a,b" },
                Env = { "A=1" },
                Dir = "/tmp",
                User = "www-data",
                StopSignal = "SIGINT",
                StopGracePeriod = Duration.FromTimeSpan(TimeSpan.FromSeconds(90)),
                RunningWhenListening = true,
            },
            spec.Task.GetProcess()
        );
    }

    [Fact]
    public void Create_ProcessCommandOfSeveralWords_StartsItsArguments()
    {
        ServiceSpec spec = Create("--name web --runtime process --command /bin/sh --command=-c --args true");

        Assert.Equal(["-c", "true"], spec.Task.GetProcess()!.Args);
    }

    [Fact]
    public void Create_Container_AllFlags()
    {
        ServiceSpec spec = Create(
            "--name web --image nginx --mode global --command /bin/x --args a --args b --env A=1 --env B=2 --label k=v --label l "
                + "--constraint node.role==worker --cpu-limit 2 --cpu-reservation 0.5 --memory-limit 1g --memory-reservation 512m "
                + "--generic-resources gpu=2,ssd=1 --hostname h --init --tty --open-stdin --log-driver json-file --log-opt max-size=1m "
                + "--network net --ports web:80:8080 --restart-condition none --restart-delay 1s --restart-max-attempts 3 --restart-window 1m "
                + "--update-parallelism 0 --update-delay 2s --update-on-failure rollback "
                + "--update-order start-first --rollback-parallelism 4 --replicas-max-per-node 2 --secret pw --secret key:file --config cfg "
                + "--ulimit nofile=10:20 --bind /a:/b --volume v:/c:ro --tmpfs /d --add-capability NET_ADMIN --rm-capability CHOWN"
        );

        ContainerSpec container = spec.Task.Container;
        Assert.Equal("web", spec.Annotations.Name);
        Assert.Equal("nginx", container.Image);
        Assert.NotNull(spec.Global);
        Assert.Equal(["/bin/x"], container.Command);
        Assert.Equal(["a", "b"], container.Args);
        Assert.Equal(["A=1", "B=2"], container.Env);
        Assert.Equal("v", spec.Annotations.Labels["k"]);
        Assert.Equal("", spec.Annotations.Labels["l"]);
        Assert.Equal(["node.role==worker"], spec.Task.Placement.Constraints);
        Assert.Equal(2UL, spec.Task.Placement.MaxReplicas);
        Assert.Equal(2_000_000_000, spec.Task.Resources.Limits.NanoCpus);
        Assert.Equal(1L << 30, spec.Task.Resources.Limits.MemoryBytes);
        Assert.Equal(500_000_000, spec.Task.Resources.Reservations.NanoCpus);
        Assert.Equal(512L << 20, spec.Task.Resources.Reservations.MemoryBytes);
        Assert.Equal(["gpu", "ssd"], spec.Task.Resources.Reservations.Generic.Select(static g => g.DiscreteResourceSpec.Kind));
        Assert.Equal([2L, 1L], spec.Task.Resources.Reservations.Generic.Select(static g => g.DiscreteResourceSpec.Value));
        Assert.Equal("h", container.Hostname);
        Assert.True(container.Init is true && container.Tty && container.OpenStdin);
        Assert.Equal("json-file", spec.Task.LogDriver.Name);
        Assert.Equal("1m", spec.Task.LogDriver.Options["max-size"]);
        Assert.Equal("net", Assert.Single(spec.Task.Networks).Target);
        PortConfig port = Assert.Single(spec.Endpoint.Ports);
        Assert.Equal(("web", 80u, 8080u), (port.Name, port.TargetPort, port.PublishedPort));
        Assert.Equal(RestartPolicy.Types.RestartCondition.None, spec.Task.Restart.Condition);
        Assert.Equal(TimeSpan.FromSeconds(1), spec.Task.Restart.Delay.ToTimeSpan());
        Assert.Equal(3UL, spec.Task.Restart.MaxAttempts);
        Assert.Equal(60, spec.Task.Restart.Window.Seconds);
        Assert.Equal(0UL, spec.Update.Parallelism);
        Assert.Equal(TimeSpan.FromSeconds(2), spec.Update.Delay.ToTimeSpan());
        Assert.Equal(UpdateConfig.Types.FailureAction.Rollback, spec.Update.FailureAction);
        Assert.Equal(UpdateConfig.Types.UpdateOrder.StartFirst, spec.Update.Order);
        Assert.Equal(4UL, spec.Rollback.Parallelism);
        Assert.Equal(["pw:pw", "key:file"], container.Secrets.Select(static s => s.SecretName + ":" + s.File.Name));
        Assert.Equal("cfg", Assert.Single(container.Configs).ConfigName);
        Assert.Equal(["nofile=10:20"], container.Ulimits.Select(static u => $"{u.Name}={u.Soft}:{u.Hard}"));
        Assert.Equal([Mount.Types.Type.Bind, Mount.Types.Type.Volume, Mount.Types.Type.Tmpfs], container.Mounts.Select(static m => m.Type));
        Assert.Equal(["/a", "v", ""], container.Mounts.Select(static m => m.Source));
        Assert.Equal(["/b", "/c", "/d"], container.Mounts.Select(static m => m.Target));
        Assert.Equal([false, true, false], container.Mounts.Select(static m => m.Readonly));
        Assert.Equal(["NET_ADMIN"], container.CapabilityAdd);
        Assert.Equal(["CHOWN"], container.CapabilityDrop);
    }

    [Theory]
    [InlineData("--image nginx", "--name and --image are mandatory")]
    [InlineData("--name web", "--runtime process")]
    [InlineData("--name web --image nginx --runtime process --command x", "use --image or --runtime process, not both")]
    [InlineData("--name web --runtime process", "--runtime process requires --command")]
    [InlineData("--name web --runtime process --command x --hostname h", "--hostname works only for containers")]
    [InlineData("--name web --image nginx --mode global --replicas 2", "--replicas can only be specified")]
    [InlineData("--name web --image nginx --no-healthcheck --health-cmd x", "use --no-healthcheck or --health-cmd, not both")]
    [InlineData("--name web --runtime process --command x --health-cmd x", "--health-cmd works only for containers")]
    [InlineData("--name web --image nginx --running-when-listening", "--running-when-listening works only for processes")]
    [InlineData("--name web --image nginx --stop-delay 6m", "--stop-delay must be between 0s and 5m")]
    [InlineData("--name web --runtime process --command x --secret pw:file", "specify just the name pw")]
    [InlineData("--name web --runtime process --command x --ports target=80,mode=host", "mode=host works only for containers")]
    public void Create_FlagsThatDoNotGoTogether_AreRejected(string flags, string text) =>
        Assert.Contains(text, Assert.Throws<SwarmException>(() => Create(flags)).Message, StringComparison.Ordinal);

    [Fact]
    public void Update_StopDelay_SetsTheLabelOfTheService()
    {
        ServiceSpec spec = Create("--name web --image nginx --label k=v --stop-delay 1500ms");
        Assert.Equal("1.5", spec.Annotations.Labels[TaskSettings.StopDelayLabel.Name]);

        Update(spec, "--stop-delay 2s");

        Assert.Equal("2", spec.Annotations.Labels[TaskSettings.StopDelayLabel.Name]);
        Assert.Equal("v", spec.Annotations.Labels["k"]);
    }

    [Fact]
    public void Create_RestartDelayAlone_KeepsTheConditionAny()
    {
        RestartPolicy policy = Create("--name web --image nginx --restart-delay 1s").Task.Restart;

        Assert.Equal(RestartPolicy.Types.RestartCondition.Any, policy.Condition);
        Assert.Equal(1UL, Create("--name web --image nginx --update-delay 1s").Update.Parallelism);
    }

    [Fact]
    public void Update_NothingTyped_ChangesNothing()
    {
        ServiceSpec spec = Create("--name web --image nginx --env A=1 --restart-delay 1s --update-delay 1s --bind /a:/b --secret pw");
        ServiceSpec before = spec.Clone();

        Update(spec, "");

        Assert.Equal(before, spec);
    }

    [Fact]
    public void Update_WhatIsTyped_ChangesAlone()
    {
        ServiceSpec spec = Create(
            "--name web --image nginx --env A=1 --args x --replicas 3 --bind /a:/b --bind /c:/d --secret pw --secret key"
        );

        Update(spec, "--env Z=1 --update-parallelism 2 --force --bind /e:/b --rm-secret pw --add-secret new --replicas 0");

        Assert.Equal(["Z=1"], spec.Task.Container.Env);
        Assert.Equal(["x"], spec.Task.Container.Args);
        Assert.Equal(1UL, spec.Task.ForceUpdate);
        Assert.Equal(0UL, spec.Replicated.Replicas);
        Assert.Equal(["/c", "/e"], spec.Task.Container.Mounts.Select(static m => m.Source));
        Assert.Equal(["key", "new"], spec.Task.Container.Secrets.Select(static s => s.SecretName));
    }

    [Fact]
    public void Update_Process_KeepsWhatIsNotTyped()
    {
        ServiceSpec spec = Create("--name web --runtime process --command /bin/x --args a --user u");

        Update(spec, "--args b --args c");

        Assert.Equal(
            new ProcessSpec
            {
                Command = "/bin/x",
                Args = { "b", "c" },
                User = "u",
            },
            spec.Task.GetProcess()
        );
        Update(spec, "--command /bin/y");
        Assert.Equal(
            new ProcessSpec
            {
                Command = "/bin/y",
                Args = { "b", "c" },
                User = "u",
            },
            spec.Task.GetProcess()
        );
        Update(spec, "--command /bin/z --command=-d");
        Assert.Equal(
            new ProcessSpec
            {
                Command = "/bin/z",
                Args = { "-d" },
                User = "u",
            },
            spec.Task.GetProcess()
        );
        Assert.Throws<SwarmException>(() => Update(spec, "--image nginx"));
    }

    [Theory]
    [InlineData("--replicas", "many", "such as 3")]
    [InlineData("--restart-delay", "5", "such as 10s")]
    [InlineData("--restart-condition", "sometimes", "use any, on-failure or none")]
    [InlineData("--mode", "single", "use replicated, global")]
    [InlineData("--label", "=x", "use KEY=VALUE")]
    [InlineData("--generic-resources", "gpu", "such as gpu=2")]
    [InlineData("--ulimit", "nofile", "such as nofile=1024")]
    [InlineData("--memory-limit", "12x", "such as 512m")]
    [InlineData("--cpu-limit", "x", "such as 0.5")]
    [InlineData("--bind", "/a:/b,/c:/d", "repeat the flag")]
    [InlineData("--update-max-failure-ratio", "2", "such as 0.25")]
    [InlineData("--update-monitor", "5", "such as 10s")]
    [InlineData("--placement-pref", "node.labels.zone", "such as spread=node.labels.zone")]
    [InlineData("--placement-pref", "spread=zone", "such as spread=node.labels.zone")]
    [InlineData("--placement-strategy", "random", "use spread or binpack")]
    [InlineData("--health-retries", "-1", "use a number from 0")]
    [InlineData("--host", "10.0.0.5:database", "such as database:10.0.0.5")]
    [InlineData("--secret", "target=file", "the source is missing: use")]
    [InlineData("--secret", "source=pw,mode=999", "999 is not an octal mode")]
    [InlineData("--secret", "source=pw,uid=root", "such as uid=1000")]
    [InlineData("--secret", "source=pw,colour=red", "colour is not a field: use")]
    [InlineData("--secret", "pw,target=file", "use NAME")]
    [InlineData("--publish", "published=30000", "such as 30000:80")]
    [InlineData("--publish", "30000:http", "http")]
    [InlineData("--publish", "web:30000:80", "web is not a valid IP address")]
    [InlineData("--publish", "target=80,mode=host,local=true", "local=true works only with mode=ingress")]
    [InlineData("--network", "alias=db", "such as back,alias=database")]
    [InlineData("--endpoint-mode", "round-robin", "use vip or dnsrr")]
    public void Flags_BadValues_AreErrorsWithTheFlagTheValueAndAnExample(string flag, string value, string text)
    {
        string message = Assert.Single(Typed(new ServiceFlags(), create: true, [flag + "=" + value]).Errors).Message;

        Assert.StartsWith($"invalid value \"{value}\" for {flag}: ", message, StringComparison.Ordinal);
        Assert.Contains(text, message, StringComparison.Ordinal);
    }

    [Fact]
    public void PlacementStrategy_IsALabelOfTheService()
    {
        ServiceSpec spec = Create("--name web --image nginx --label a=b --placement-strategy binpack");
        Assert.Equal("binpack", spec.Annotations.Labels[TaskSettings.BinPackLabel.Name]);

        Update(spec, ["--placement-strategy", "spread"]);

        Assert.Equal("spread", spec.Annotations.Labels[TaskSettings.BinPackLabel.Name]);
        Assert.Equal("b", spec.Annotations.Labels["a"]);
    }

    [Fact]
    public void Create_FlagsOfDocker_AreSet()
    {
        ServiceSpec spec = Create(
            "--name",
            "web",
            "--image",
            "nginx",
            "--update-monitor",
            "30s",
            "--update-max-failure-ratio",
            "0.25",
            "--update-failure-action",
            "rollback",
            "--rollback-monitor",
            "20s",
            "--rollback-max-failure-ratio",
            "1",
            "--rollback-failure-action",
            "continue",
            "--placement-pref",
            "spread=node.labels.zone",
            "--placement-pref",
            "spread=engine.labels.rack",
            "--health-cmd",
            "curl -f http://localhost/a,b",
            "--health-interval",
            "10s",
            "--health-retries",
            "3",
            "--health-start-period",
            "1m",
            "--health-start-interval",
            "2s",
            "--health-timeout",
            "5s",
            "--secret",
            "source=pw,target=db-password,uid=1000,gid=1001,mode=0440",
            "--config",
            "source=cfg,\"target=/etc/a,b\"",
            "--container-label",
            "k=a,b",
            "--group",
            "audio,video",
            "--read-only",
            "--host",
            "db:fd00::5",
            "--dns",
            "10.0.0.1",
            "--dns-search",
            "corp",
            "--dns-option",
            "ndots:2",
            "--sysctl",
            "net.core.somaxconn=1024",
            "--limit-pids",
            "50",
            "--oom-score-adj=-500",
            "--memory-swap=-1",
            "--memory-swappiness",
            "0"
        );

        Assert.Equal(
            new UpdateConfig
            {
                Parallelism = 1,
                Monitor = new Duration { Seconds = 30 },
                MaxFailureRatio = 0.25f,
                FailureAction = UpdateConfig.Types.FailureAction.Rollback,
            },
            spec.Update
        );
        Assert.Equal(
            new UpdateConfig
            {
                Parallelism = 1,
                Monitor = new Duration { Seconds = 20 },
                MaxFailureRatio = 1,
                FailureAction = UpdateConfig.Types.FailureAction.Continue,
            },
            spec.Rollback
        );
        Assert.Equal(
            ["node.labels.zone", "engine.labels.rack"],
            spec.Task.Placement.Preferences.Select(static p => p.Spread.SpreadDescriptor)
        );
        Assert.Equal((-1L, 0L), (spec.Task.Resources.SwapBytes, spec.Task.Resources.MemorySwappiness));
        Assert.Equal(
            new ContainerSpec
            {
                Image = "nginx",
                Healthcheck = new HealthConfig
                {
                    Test = { "CMD-SHELL", "curl -f http://localhost/a,b" },
                    Interval = new Duration { Seconds = 10 },
                    Retries = 3,
                    StartPeriod = new Duration { Seconds = 60 },
                    StartInterval = new Duration { Seconds = 2 },
                    Timeout = new Duration { Seconds = 5 },
                },
                Secrets =
                {
                    new SecretReference
                    {
                        SecretName = "pw",
                        File = new FileTarget
                        {
                            Name = "db-password",
                            Uid = "1000",
                            Gid = "1001",
                            Mode = 0x120,
                        },
                    },
                },
                Configs =
                {
                    new ConfigReference
                    {
                        ConfigName = "cfg",
                        File = new FileTarget
                        {
                            Name = "/etc/a,b",
                            Uid = "0",
                            Gid = "0",
                            Mode = 0x124,
                        },
                    },
                },
                Labels = { ["k"] = "a,b" },
                Groups = { "audio", "video" },
                ReadOnly = true,
                Hosts = { "fd00::5 db" },
                DnsConfig = new ContainerSpec.Types.DNSConfig
                {
                    Nameservers = { "10.0.0.1" },
                    Search = { "corp" },
                    Options = { "ndots:2" },
                },
                Sysctls = { ["net.core.somaxconn"] = "1024" },
                PidsLimit = 50,
                OomScoreAdj = -500,
            },
            spec.Task.Container
        );
    }

    [Fact]
    public void Update_HealthCheck_IsDisabledAndEnabledAgain()
    {
        ServiceSpec spec = Create("--name web --image nginx --health-cmd x --health-retries 3");

        Update(spec, "--health-interval 10s");
        Assert.Equal((3, 2), (spec.Task.Container.Healthcheck.Retries, spec.Task.Container.Healthcheck.Test.Count));
        Update(spec, "--no-healthcheck");
        Assert.Equal(new HealthConfig { Test = { "NONE" } }, spec.Task.Container.Healthcheck);
        Update(spec, "--health-retries 5");
        Assert.Equal(new HealthConfig { Retries = 5 }, spec.Task.Container.Healthcheck);
    }

    [Fact]
    public void Update_SingleValues_AreAddedChangedAndRemoved()
    {
        ServiceSpec spec = Create(
            "--name web --image nginx --env A=1 --env B=2 --env C=3 --label k=v --label l=v --constraint node.role==worker "
                + "--container-label x=y --bind /a:/b --bind /c:/d"
        );

        Update(
            spec,
            "--env-add B=4,5 --env-add D=6 --env-rm A --label-add k=w --label-rm l --constraint-add node.hostname!=a "
                + "--constraint-rm node.role==worker --container-label-rm x --mount-rm /b"
        );

        Assert.Equal(["C=3", "B=4,5", "D=6"], spec.Task.Container.Env);
        Assert.Equal(new KeyValuePair<string, string>("k", "w"), Assert.Single(spec.Annotations.Labels));
        Assert.Equal(["node.hostname!=a"], spec.Task.Placement.Constraints);
        Assert.Empty(spec.Task.Container.Labels);
        Assert.Equal("/d", Assert.Single(spec.Task.Container.Mounts).Target);
    }

    [Fact]
    public void Update_RemovesUnknownConstraint_Fails()
    {
        ServiceSpec spec = Create("--name web --image nginx --constraint node.role==worker");

        SwarmException e = Assert.Throws<SwarmException>(() => Update(spec, "--constraint-rm node.role"));

        MessageAssert.Mentions(e.Message, "no constraint 'node.role'", "node.role==worker");
    }

    [Theory]
    [InlineData("nginx:alpine@sha256:0123", "nginx:alpine")]
    [InlineData("nginx@sha256:0123", "nginx@sha256:0123")]
    [InlineData("localhost:5000/app@sha256:0123", "localhost:5000/app@sha256:0123")]
    [InlineData("localhost:5000/app:1@sha256:0123", "localhost:5000/app:1")]
    [InlineData("busybox", "busybox")]
    public void Work_Image_IsShownWithoutDigestIfItHasATag(string image, string shown) =>
        Assert.Equal(shown, new TaskSpec { Container = new ContainerSpec { Image = image } }.GetWorkName());

    [Fact]
    public void Update_PlacementPreferences_ChangesSingleLevels()
    {
        ServiceSpec spec = Create(
            "--name",
            "web",
            "--image",
            "nginx",
            "--placement-pref",
            "spread=node.labels.zone",
            "--placement-pref",
            "spread=node.labels.rack"
        );

        Update(spec, ["--placement-pref-rm", "spread=node.labels.zone", "--placement-pref-add", "spread=engine.labels.disk"]);

        Assert.Equal(
            ["node.labels.rack", "engine.labels.disk"],
            spec.Task.Placement.Preferences.Select(static p => p.Spread.SpreadDescriptor)
        );
    }

    [Fact]
    public void Update_SecurityOptions_ReplaceTheOldOnes()
    {
        ServiceSpec spec = Create(
            "--name",
            "web",
            "--image",
            "nginx",
            "--security-opt",
            "no-new-privileges",
            "--security-opt",
            "apparmor=my-profile"
        );
        Assert.Equal(["no-new-privileges", "apparmor=my-profile"], SpecParser.FormatSecurityOptions(spec.Task.Container));

        Update(spec, ["--container-label", "a=b"]);
        Assert.Equal(["no-new-privileges", "apparmor=my-profile"], SpecParser.FormatSecurityOptions(spec.Task.Container));

        Update(spec, ["--security-opt", "seccomp=unconfined"]);

        Assert.Equal(["seccomp=unconfined"], SpecParser.FormatSecurityOptions(spec.Task.Container));
    }

    [Fact]
    public void Update_EmptyValues_ClearLists()
    {
        ServiceSpec spec = Create(
            "--name web --image nginx --env A=1 --label k=v --constraint node.role==worker --placement-pref spread=node.labels.a"
        );

        Update(spec, ["--env", "", "--label", "", "--constraint", "", "--placement-pref", ""]);

        Assert.Empty(spec.Task.Container.Env);
        Assert.Empty(spec.Annotations.Labels);
        Assert.Equal(new Placement(), spec.Task.Placement);
    }

    [Fact]
    public void Create_PublishedPortsAndNetworks_HaveTheirOptions()
    {
        ServiceSpec spec = Create(
            "--name web --image nginx --publish 30000:80,local=true -p 10.0.0.5:30053:53/udp -p published=30443,target=443,mode=host "
                + "--network back,alias=shop,alias=web --network front"
        );

        Assert.Equal(
            [(30000u, 80u), (30053u, 53u), (30443u, 443u)],
            spec.Endpoint.Ports.Select(static p => (p.PublishedPort, p.TargetPort))
        );
        Assert.Equal(PortConfig.Types.PublishMode.Host, spec.Endpoint.Ports[2].PublishMode);
        Assert.True(PublishOptions.Get(spec.Annotations, spec.Endpoint.Ports[0]).IsLocal);
        Assert.Equal("10.0.0.5", PublishOptions.Get(spec.Annotations, spec.Endpoint.Ports[1]).HostAddress?.ToString());
        Assert.Equal(["back", "front"], spec.Task.Networks.Select(static n => n.Target));
        Assert.Equal(["shop", "web"], spec.Task.Networks[0].Aliases);
        Assert.Equal(EndpointSpec.Types.ResolutionMode.Dnsrr, Create("--name web --image nginx --endpoint-mode dnsrr").Endpoint.Mode);
    }

    [Fact]
    public void Create_ProcessWithPorts_PublishesThemOnAllNodes()
    {
        ServiceSpec spec = Create("--name web --runtime process --command /bin/web --publish 30000:80 --network back");

        Assert.Equal(80u, Assert.Single(spec.Endpoint.Ports).TargetPort);
        Assert.Equal("back", Assert.Single(spec.Task.Networks).Target);
    }

    [Fact]
    public void Update_PortsAndNetworks_ChangesSingleValues()
    {
        ServiceSpec spec = Create(
            "--name web --image nginx --label a=b -p 30000:80,local=true -p 30001:81 -p 30053:53/udp --network back --network front"
        );

        Update(
            spec,
            "--publish-add 30001:8081 --port-add 30002:82 --publish-rm 80 --publish-rm 81 --port-rm 53/udp "
                + "--network-add side --network-rm back"
        );

        Assert.Equal([(30001u, 8081u), (30002u, 82u)], spec.Endpoint.Ports.Select(static p => (p.PublishedPort, p.TargetPort)));
        Assert.Equal(["front", "side"], spec.Task.Networks.Select(static n => n.Target));
        Assert.Equal("a", Assert.Single(spec.Annotations.Labels).Key);
    }

    [Fact]
    public void Update_PublishedPortLeadsToAnotherPort_IsRejected()
    {
        ServiceSpec spec = Create("--name web --image nginx -p 30000:80");

        SwarmException error = Assert.Throws<SwarmException>(() => Update(spec, "--publish-add 30000:81"));

        MessageAssert.Mentions(error.Message, "30000", "80/tcp", "--publish-rm 80/tcp");
        Assert.Equal(80u, Assert.Single(spec.Endpoint.Ports).TargetPort);
    }

    [Fact]
    public void Update_Labels_KeepTheOptionsOfPorts()
    {
        ServiceSpec spec = Create("--name web --image nginx --label a=b -p 30000:80,local=true");

        Update(spec, "--label c=d");

        Assert.Equal("d", spec.Annotations.Labels["c"]);
        Assert.False(spec.Annotations.Labels.ContainsKey("a"));
        Assert.True(PublishOptions.Get(spec.Annotations, spec.Endpoint.Ports[0]).IsLocal);
    }

    [Fact]
    public void Update_ReplacingLabels_DoesNotRestoreARemovedSetting()
    {
        ServiceSpec spec = Create("--name web --image nginx");
        spec.Annotations.Labels["swarm.ext.v1.timeout"] = "1m";

        Update(spec, "--label k=v --label-rm swarm.ext.v1.timeout");

        Assert.Equal("k", Assert.Single(spec.Annotations.Labels).Key);
    }

    [Theory]
    [InlineData("--publish-rm 81", "the service does not publish target port 81/tcp. Published target ports: 80/tcp")]
    [InlineData("--publish-rm 80/udp", "the service does not publish target port 80/udp. Published target ports: 80/tcp")]
    [InlineData("--network-rm front", "the service does not use network front")]
    public void Update_RemovesWhatIsMissing_Fails(string flags, string message)
    {
        ServiceSpec spec = Create("--name web --image nginx -p 30000:80 --network back");

        Assert.Equal(message, Assert.Throws<SwarmException>(() => Update(spec, flags)).Message);
    }
}
