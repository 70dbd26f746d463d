// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using CsCheck;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime.Docker.Containers;
using EngineHost = Docker.DotNet.Models.HostConfig;
using EngineParameters = Docker.DotNet.Models.CreateContainerParameters;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Runtime.Docker.Tests.Containers;

public class ContainerPlannerTests
{
    [Fact]
    public void Plan_Names_AreThoseDockerGives()
    {
        ContainerPlan plan = Tasks.Plan(
            Tasks.Of(static s =>
            {
                s.Labels["own"] = "x";
                s.Labels["com.docker.swarm.task.id"] = "forged";
            })
        );
        Assert.Equal("web.3.taskid", plan.Name);
        Assert.Equal("busybox:latest", plan.Create.Image);
        Assert.Equal(
            [
                "com.docker.swarm.node.id=nodeid",
                "com.docker.swarm.service.id=serviceid",
                "com.docker.swarm.service.name=web",
                "com.docker.swarm.task=",
                "com.docker.swarm.task.id=taskid",
                "com.docker.swarm.task.name=web.3.taskid",
                "own=x",
                "swarm.owner.node.id=owner",
            ],
            plan.Create.Labels.Select(static label => $"{label.Key}={label.Value}")
        );
    }

    [Theory]
    [InlineData("", "does not specify an image")]
    [InlineData("a@md5:0123456789abcdef0123456789abcdef", "not a valid digest")]
    public void Plan_BadImage_IsFatal(string image, string why)
    {
        var error = Assert.Throws<TaskControllerException>(() => Tasks.Plan(Tasks.Of(s => s.Image = image)));
        Assert.Equal(TaskControllerErrorKind.Fatal, error.Kind);
        Assert.Contains(why, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Plan_Process_IsAsSpecified()
    {
        EngineParameters create = Tasks
            .Plan(
                Tasks.Of(static s =>
                {
                    s.Command.Add("sh");
                    s.Args.Add(["-c", "x"]);
                    s.Dir = "/d";
                    s.User = "1:2";
                    s.Groups.Add("g");
                    s.Tty = s.OpenStdin = s.ReadOnly = true;
                    s.StopSignal = "SIGUSR1";
                    s.Init = false;
                    s.CapabilityAdd.Add("CAP_A");
                    s.CapabilityDrop.Add("ALL");
                    s.Ulimits.Add(
                        new ContainerSpec.Types.Ulimit
                        {
                            Name = "nofile",
                            Soft = 1,
                            Hard = 2,
                        }
                    );
                    s.Sysctls["a.b"] = "1";
                    s.PidsLimit = 9;
                    s.OomScoreAdj = 5;
                    s.Hosts.Add("10.0.0.1  a b");
                    s.DnsConfig = new ContainerSpec.Types.DNSConfig
                    {
                        Nameservers = { "1.1.1.1" },
                        Search = { "s" },
                        Options = { "o" },
                    };
                    s.Isolation = ContainerSpec.Types.Isolation.Hyperv;
                    s.Privileges = new Privileges
                    {
                        NoNewPrivileges = true,
                        SelinuxContext = new Privileges.Types.SELinuxContext { User = "u", Type = "t" },
                        Seccomp = new Privileges.Types.SeccompOpts { Mode = Privileges.Types.SeccompOpts.Types.SeccompMode.Unconfined },
                    };
                })
            )
            .Create;
        EngineHost host = create.HostConfig;
        Assert.Equal(["sh"], create.Entrypoint);
        Assert.Equal(["-c", "x"], create.Cmd);
        Assert.Equal(("/d", "1:2", "SIGUSR1"), (create.WorkingDir, create.User, create.StopSignal));
        Assert.True(create.Tty && create.OpenStdin && host.ReadonlyRootfs && host.Init == false);
        Assert.Equal((9L, 5L, "hyperv"), (host.PidsLimit!.Value, host.OomScoreAdj, host.Isolation));
        Assert.Equal(["CAP_A", "ALL", "g"], [.. host.CapAdd, .. host.CapDrop, .. host.GroupAdd]);
        Assert.Equal(("nofile", 1L, 2L), (host.Ulimits[0].Name, host.Ulimits[0].Soft, host.Ulimits[0].Hard));
        Assert.Equal(["a:10.0.0.1", "b:10.0.0.1"], host.ExtraHosts);
        Assert.Equal(["1.1.1.1", "s", "o", "1"], [.. host.DNS, .. host.DNSSearch, .. host.DNSOptions, host.Sysctls["a.b"]]);
        Assert.Equal(["label=user:u", "label=type:t", "seccomp=unconfined", "no-new-privileges"], host.SecurityOpt);
    }

    [Theory]
    [InlineData("{{.Node.ID}} {{.Node.Hostname}} {{.Node.Platform.OS}}/{{ .Node.Platform.Architecture }}", "nodeid host linux/amd64")]
    [InlineData("{{.Service.ID}}-{{.Service.Name}}-{{.Task.ID}}-{{.Task.Name}}-{{.Task.Slot}}", "serviceid-web-taskid-web.3.taskid-3")]
    [InlineData("""{{.Service.Labels.tier}} {{index .Service.Labels "tier"}}[{{index .Service.Labels "no"}}]""", "front front[]")]
    [InlineData("""a {{- join "-" .Task.ID (index .Service.Labels "tier") `}}` -}} b""", "ataskid-front-}}b")]
    [InlineData("""{{"x" | join "," "y"}}{{/* nothing */}}""", "y,x")]
    [InlineData("""{{if eq .Task.Slot "3"}}third{{else}}{{.Task.ID}}{{end}}""", "third")]
    [InlineData("""{{if not .Task.ID}}{{.Service.Labels.no}}{{else if and .Node.ID (ne "x" "y")}}b{{else}}c{{end}}""", "b")]
    [InlineData("""a {{if or "" .Task.ID}} {{- "b "}}{{- "c"}}{{if ""}}{{if "x"}}d{{end}}{{end}}{{end}}""", "a b c")]
    [InlineData("no template }}", "no template }}")]
    public void Plan_Templates_AreExpanded(string text, string expanded)
    {
        EngineParameters create = Tasks
            .Plan(
                Tasks.Of(s =>
                {
                    s.Env.Add("A=" + text);
                    s.Env.Add("BARE");
                    s.Hostname = text;
                    s.Mounts.Add(
                        new Api.Mount
                        {
                            Type = MountType.Bind,
                            Source = "/" + text,
                            Target = "/t" + text,
                        }
                    );
                })
            )
            .Create;
        Assert.Equal(["A=" + expanded, "BARE"], create.Env);
        Assert.Equal(expanded, create.Hostname);
        Assert.Equal(("/" + expanded, "/t" + expanded), (create.HostConfig.Mounts[0].Source, create.HostConfig.Mounts[0].Target));
    }

    [Theory]
    [InlineData(true, "0")]
    [InlineData(false, "nodeid")]
    public void Plan_SlotZero_IsTheNumberOfAJobOrTheNode(bool isBatchJob, string slot)
    {
        ClusterTask task = Tasks.Of(
            static s => s.Env.Add("PART={{.Task.Slot}}"),
            t =>
            {
                t.Slot = 0;
                t.Annotations = isBatchJob ? new Annotations { Labels = { [BatchJobRuns.FirstSlotLabel] = "true" } } : null;
            }
        );

        Assert.Equal(["PART=" + slot], Tasks.Plan(task).Create.Env);
    }

    [Theory]
    [InlineData("{{.Nope}}", "the field '.Nope' does not exist")]
    [InlineData("{{", "has no matching }}")]
    [InlineData("{{}}", "the expression is empty")]
    [InlineData("{{.Service.Labels.x}}", "no label 'x'")]
    [InlineData("{{if .Task.ID}}", "{{if}} has no matching {{end}}")]
    [InlineData("{{if `x`}}{{end}}{{end}}", "{{end}} has no matching {{if}}")]
    [InlineData("{{if `x`}}{{else}}{{else}}{{end}}", "{{else}} has no matching {{if}}")]
    [InlineData("{{if ``}}{{.Nope}}{{end}}", "the field '.Nope' does not exist")]
    [InlineData("{{range .Task.ID}}", "function 'range' is not supported")]
    [InlineData("{{.Service.Labels}}", "cannot print all labels")]
    [InlineData("{{secret `a`}}", "the task has no secret with target 'a'")]
    [InlineData("{{env `a`}}", "function 'env' is not supported")]
    public void Plan_BadTemplate_IsRejectedWithItsPlace(string text, string why)
    {
        string message = Tasks.Rejection(Tasks.Of(s => s.Env.Add("A=" + text))).Message;
        Assert.Contains("environment variable A", message, StringComparison.Ordinal);
        Assert.Contains(why, message, StringComparison.Ordinal);
    }

    [Fact]
    public void Plan_VariableWithSecretAndConfig_HasTheirDataWithoutTheLastLineBreak()
    {
        ClusterTask task = Tasks.Of(static s =>
        {
            s.Env.Add("LOGIN={{secret `password`}}@{{config `host`}}:{{.Task.Slot}}");
            s.Secrets.Add(
                new SecretReference
                {
                    SecretId = "s1",
                    SecretName = "shop_password",
                    File = new FileTarget { Name = "password" },
                }
            );
            s.Configs.Add(
                new ConfigReference
                {
                    ConfigId = "c1",
                    ConfigName = "shop_host",
                    File = new FileTarget { Name = "host" },
                }
            );
        });
        var dependencies = new Tasks.Dependencies { Data = ByteString.CopyFromUtf8("a b\n") };

        Assert.Equal(["LOGIN=a b@a b:3"], Tasks.Plan(task, dependencies: dependencies).Create.Env);
    }

    [Fact]
    public void Plan_VariableWithBinarySecret_IsRejected()
    {
        ClusterTask task = Tasks.Of(static s =>
        {
            s.Env.Add("KEY={{secret `key`}}");
            s.Secrets.Add(
                new SecretReference
                {
                    SecretId = "s1",
                    SecretName = "key",
                    File = new FileTarget { Name = "key" },
                }
            );
        });
        var dependencies = new Tasks.Dependencies { Data = ByteString.CopyFrom(1, 0, 2) };

        TaskControllerException error = Assert.Throws<TaskControllerException>(() => Tasks.Plan(task, dependencies: dependencies));

        Assert.Contains("cannot contain binary data", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Plan_AnyTemplate_IsExpandedOrRejected() =>
        Gen.Char["{}.|()\"`\\- aTaskID"]
            .Array[0, 40]
            .Select(static chars => new string(chars))
            .Seeded()
            .Sample(static text =>
            {
                try
                {
                    Tasks.Plan(Tasks.Of(s => s.Hostname = "{{" + text + "}}"));
                }
                catch (TaskControllerException e)
                {
                    Assert.Contains("the host name", e.Message, StringComparison.Ordinal);
                }
            });

    [Fact]
    public void Plan_GenericResources_AreVariablesByKind()
    {
        ContainerPlan plan = Tasks.Plan(
            Tasks.Of(and: static t =>
            {
                t.AssignedGenericResources.Add(
                    new GenericResource
                    {
                        NamedResourceSpec = new NamedGenericResource { Kind = "gpu", Value = "a" },
                    }
                );
                t.AssignedGenericResources.Add(
                    new GenericResource
                    {
                        DiscreteResourceSpec = new DiscreteGenericResource { Kind = "disk", Value = 2 },
                    }
                );
                t.AssignedGenericResources.Add(
                    new GenericResource
                    {
                        NamedResourceSpec = new NamedGenericResource { Kind = "gpu", Value = "b" },
                    }
                );
            })
        );
        Assert.Equal(["DOCKER_RESOURCE_DISK=2", "DOCKER_RESOURCE_GPU=a,b"], plan.Create.Env);
    }

    [Fact]
    public void Plan_ReservedDevices_AreMapped()
    {
        const string Gpu = "GPU-45cbf7b3-919a-2a98-ae1c-35b1d5e1e1a4";
        EngineHost host = Tasks
            .Plan(
                Tasks.Of(and: static t =>
                    t.AssignedGenericResources.AddRange(
                        new[] { "/dev/fuse", "/dev/kfd+/dev/dri/renderD128", "nvidia.com/gpu=0", Gpu, "GPU-1" }.Select(
                            static name => new GenericResource
                            {
                                NamedResourceSpec = new NamedGenericResource { Kind = "device", Value = name },
                            }
                        )
                    )
                )
            )
            .Create.HostConfig;

        Assert.Equal(["/dev/fuse", "/dev/kfd", "/dev/dri/renderD128"], host.Devices.Select(static d => d.PathOnHost));
        Assert.All(host.Devices, static d => Assert.Equal((d.PathOnHost, "rwm"), (d.PathInContainer, d.CgroupPermissions)));
        Assert.Equal(
            ["cdi nvidia.com/gpu=0", "nvidia " + Gpu],
            host.DeviceRequests.Select(static r => $"{r.Driver} {string.Join(',', r.DeviceIDs)}")
        );
    }

    [Theory]
    [InlineData(false, "apparmor=my-profile")]
    [InlineData(true, "apparmor=unconfined")]
    public void Plan_AppArmorProfile_ReachesTheEngine(bool isDisabled, string option)
    {
        EngineHost host = Tasks
            .Plan(
                Tasks.Of(s =>
                {
                    s.Labels["swarm.ext.v1.apparmor"] = "my-profile";
                    s.Privileges = isDisabled
                        ? new Privileges
                        {
                            Apparmor = new Privileges.Types.AppArmorOpts
                            {
                                Mode = Privileges.Types.AppArmorOpts.Types.AppArmorMode.Disabled,
                            },
                        }
                        : null;
                })
            )
            .Create.HostConfig;

        Assert.Equal([option], host.SecurityOpt);
    }

    [Fact]
    public void Plan_WithoutReservedDevices_RequestsNone()
    {
        EngineHost host = Tasks.Plan(Tasks.Of()).Create.HostConfig;

        Assert.Null(host.Devices);
        Assert.Null(host.DeviceRequests);
    }

    [Theory]
    [InlineData("1.24", 0, 100000, 150000)]
    [InlineData("1.25", 1_500_000_000, 0, 0)]
    public void Plan_Resources_UseTheEnginesFields(string engine, long nanoCpus, long period, long quota)
    {
        EngineHost host = Tasks
            .Plan(
                Tasks.Of(and: static t =>
                    t.Spec.Resources = new ResourceRequirements
                    {
                        Limits = new Resources { NanoCpus = 1_500_000_000, MemoryBytes = 64 << 20 },
                        Reservations = new Resources { MemoryBytes = 32 << 20 },
                        SwapBytes = 1 << 20,
                        MemorySwappiness = 7,
                    }
                ),
                engine
            )
            .Create.HostConfig;
        Assert.Equal((nanoCpus, period, quota), (host.NanoCPUs, host.CPUPeriod, host.CPUQuota));
        Assert.Equal((64L << 20, 65L << 20, 0L, 7L), (host.Memory, host.MemorySwap, host.MemoryReservation, host.MemorySwappiness!.Value));
    }

    [Fact]
    public void Plan_HealthStopLogAndAuth_AreAsSpecified()
    {
        ContainerPlan plan = Tasks.Plan(
            Tasks.Of(
                static s =>
                {
                    s.Healthcheck = new HealthConfig
                    {
                        Test = { "CMD", "x" },
                        Interval = Duration.FromTimeSpan(TimeSpan.FromSeconds(2)),
                        Retries = 4,
                    };
                    s.StopGracePeriod = Duration.FromTimeSpan(TimeSpan.FromSeconds(3));
                    s.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "auth" };
                },
                static t => t.LogDriver = new Api.Driver { Name = "json-file", Options = { ["max-size"] = "1m" } }
            )
        );
        Assert.True(plan.HasHealthcheck);
        Assert.Equal((TimeSpan.FromSeconds(2), 4L), (plan.Create.Healthcheck.Interval!.Value, plan.Create.Healthcheck.Retries!.Value));
        Assert.Equal((TimeSpan.FromSeconds(3), "auth"), (plan.StopGrace, plan.RegistryAuth));
        Assert.Equal(("json-file", "1m"), (plan.Create.HostConfig.LogConfig.Type, plan.Create.HostConfig.LogConfig.Config["max-size"]));
        Assert.False(Tasks.Plan(Tasks.Of(static s => s.Healthcheck = new HealthConfig { Test = { "NONE" } })).HasHealthcheck);
        Assert.Equal(TimeSpan.FromSeconds(10), Tasks.Plan(Tasks.Of()).StopGrace);
    }

    [Fact]
    public void Plan_Mounts_UseTheEnginesFields()
    {
        ClusterTask task = Tasks.Of(static s =>
            s.Mounts.Add([
                new Api.Mount
                {
                    Type = MountType.Bind,
                    Source = "/s",
                    Target = "/b",
                    Readonly = true,
                },
                new Api.Mount
                {
                    Type = MountType.Volume,
                    Source = "v",
                    Target = "/v",
                    VolumeOptions = new Api.Mount.Types.VolumeOptions { Nocopy = true },
                },
                new Api.Mount { Type = MountType.Volume, Target = "/anonymous" },
                new Api.Mount
                {
                    Type = MountType.Tmpfs,
                    Target = "/m",
                    TmpfsOptions = new Api.Mount.Types.TmpfsOptions { SizeBytes = 64, Mode = 0x3ff },
                },
            ])
        );
        EngineParameters old = Tasks.Plan(task, "1.24").Create;
        Assert.Null(old.HostConfig.Mounts);
        Assert.Equal(["/s:/b:ro", "v:/v:nocopy"], old.HostConfig.Binds);
        Assert.Equal(["/anonymous"], old.Volumes.Keys);
        Assert.Equal("size=64,mode=1777", old.HostConfig.Tmpfs["/m"]);
        EngineParameters now = Tasks.Plan(task).Create;
        Assert.Null(now.HostConfig.Binds);
        Assert.Equal(["bind", "volume", "volume", "tmpfs"], now.HostConfig.Mounts.Select(static mount => mount.Type));
        Assert.All(now.HostConfig.Mounts.Skip(3), static mount => Assert.Equal(0x3ffu, mount.TmpfsOptions.Mode));
        Assert.True(now.HostConfig.Mounts[1].VolumeOptions.NoCopy);
    }

    [Fact]
    public void Plan_ClusterVolumes_AreBindMountsOfTheirPaths()
    {
        EngineParameters create = Tasks.Plan(WithClusterVolumes("v1", "v2")).Create;

        Assert.Equal(
            [("bind", "/volumes/v1", "/0", false), ("bind", "/volumes/v2", "/1", true)],
            create.HostConfig.Mounts.Select(static m => (m.Type, m.Source, m.Target, m.ReadOnly))
        );
    }

    [Fact]
    public void Plan_ClusterVolumesOfTypeBlock_AreDevices()
    {
        EngineHost host = Tasks.Plan(WithClusterVolumes("disk1", "disk2", "v3")).Create.HostConfig;

        Assert.Equal("/volumes/v3", Assert.Single(host.Mounts).Source);
        Assert.Equal(
            [("/volumes/disk1", "/0", "rwm"), ("/volumes/disk2", "/1", "r")],
            host.Devices.Select(static d => (d.PathOnHost, d.PathInContainer, d.CgroupPermissions))
        );
    }

    [Fact]
    public void Plan_ClusterVolumeNotAvailableYet_IsTriedAgain()
    {
        TaskControllerException error = Tasks.Rejection(WithClusterVolumes("v1", "none"));

        Assert.Equal(TaskControllerErrorKind.Temporary, error.Kind);
        Assert.Contains("cluster volume data-1 is not available on this node yet", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(MountType.Bind, "relative", "/t", "absolute host path")]
    [InlineData(MountType.Volume, "/path", "/t", "Use a bind")]
    [InlineData(MountType.Tmpfs, "x", "/t", "tmpfs mount cannot have a source")]
    [InlineData(MountType.Npipe, "", "/t", "requires a source")]
    [InlineData(MountType.Cluster, "x", "/t", "selected no cluster volume")]
    [InlineData(MountType.Bind, "/s", "t", "target must be an absolute path")]
    [InlineData((MountType)77, "/s", "/t", "type 77 is unknown")]
    public void Plan_BadMount_IsRejectedWithWhatIsWrong(MountType type, string source, string target, string why) =>
        Assert.Contains(
            why,
            Tasks
                .Rejection(
                    Tasks.Of(s =>
                        s.Mounts.Add(
                            new Api.Mount
                            {
                                Type = type,
                                Source = source,
                                Target = target,
                            }
                        )
                    )
                )
                .Message,
            StringComparison.Ordinal
        );

    // The second mount is read-only.
    private static ClusterTask WithClusterVolumes(params string[] ids) =>
        Tasks.Of(
            s =>
                s.Mounts.AddRange(
                    ids.Select(
                        static (_, i) =>
                            new Api.Mount
                            {
                                Type = MountType.Cluster,
                                Source = $"data-{i}",
                                Target = $"/{i}",
                                Readonly = i == 1,
                            }
                    )
                ),
            t =>
                t.Volumes.AddRange(
                    ids.Select(
                        static (id, i) =>
                            new VolumeAttachment
                            {
                                Id = id,
                                Source = $"data-{i}",
                                Target = $"/{i}",
                            }
                    )
                )
        );

    [Fact]
    public void Plan_TwoOfOneTarget_IsRejected() =>
        Assert.Contains(
            "have the same target '/t/'",
            Tasks
                .Rejection(
                    Tasks.Of(static s =>
                        s.Mounts.Add([
                            new Api.Mount { Type = MountType.Tmpfs, Target = "/t" },
                            new Api.Mount { Type = MountType.Tmpfs, Target = "/t/" },
                        ])
                    )
                )
                .Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void Plan_HostPorts_AreBoundAndIngressPortsAreNot()
    {
        EngineParameters create = Tasks
            .Plan(
                Tasks.Of(and: static t =>
                    t.Endpoint = new Endpoint
                    {
                        Ports =
                        {
                            new PortConfig
                            {
                                TargetPort = 80,
                                PublishedPort = 8080,
                                PublishMode = PortConfig.Types.PublishMode.Host,
                            },
                            new PortConfig
                            {
                                TargetPort = 53,
                                Protocol = PortConfig.Types.Protocol.Udp,
                                PublishMode = PortConfig.Types.PublishMode.Host,
                            },
                            new PortConfig { TargetPort = 81, PublishedPort = 81 },
                        },
                    }
                )
            )
            .Create;
        Assert.Equal(["53/udp", "80/tcp"], create.ExposedPorts.Keys);
        Assert.Equal(
            ("8080", ""),
            (create.HostConfig.PortBindings["80/tcp"][0].HostPort, create.HostConfig.PortBindings["53/udp"][0].HostPort)
        );
    }

    [Fact]
    public void Mark_AnonymousVolumeAfterAClusterVolume_IsNotTemporary()
    {
        ClusterTask task = WithClusterVolumes("v1");
        task.Spec.Container.Mounts.Add(new Api.Mount { Type = MountType.Volume, Target = "/data" });
        EngineParameters create = Tasks.Plan(task).Create;
        create.HostConfig.Mounts.Add(new() { Type = "volume", Target = "/run/secrets" });

        ContainerVolumes.Mark(task, create);

        Assert.Equal("/run/secrets", create.Labels[ContainerLabels.TemporaryVolumes]);
    }

    [Fact]
    public void Plan_SameTask_GivesTheSamePlanAndLeavesTheTaskAlone() =>
        Gen.Select(Gen.String[Gen.Char.AlphaNumeric, 1, 5].Array[0, 4], Gen.Int[24, 52])
            .Seeded()
            .Sample(
                static (names, minor) =>
                {
                    ClusterTask task = Tasks.Of(s =>
                    {
                        foreach (string name in names)
                        {
                            s.Labels[name] = "{{.Task.ID}}";
                            s.Env.Add($"{name}={{{{.Task.Slot}}}}");
                        }
                    });
                    ByteString before = task.ToByteString();
                    ContainerPlan a = Tasks.Plan(task, $"1.{minor}");
                    ContainerPlan b = Tasks.Plan(task, $"1.{minor}");
                    Assert.Equal(before, task.ToByteString());
                    Assert.Equal(a.Create.Labels, b.Create.Labels);
                    Assert.Equal(names.Select(static name => name + "=3"), a.Create.Env ?? []);
                    Assert.Equal(a.Create.Env, b.Create.Env);
                }
            );
}
