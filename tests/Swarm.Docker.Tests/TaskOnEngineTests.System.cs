// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Config = Swarm.Api.Objects.Config;
using SeccompMode = Swarm.Api.Privileges.Types.SeccompOpts.Types.SeccompMode;
using Secret = Swarm.Api.Objects.Secret;

namespace Swarm.Docker.Tests;

/// <content>Tests for names, privileges, limits and devices, as seen from inside the container.</content>
public sealed partial class TaskOnEngineTests
{
    [Fact]
    public async Task Task_RightsAndLimits_ApplyInside()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        const string Program = """
            case " $(id -G) " in *' 1234 '*) echo group ;; esac
            test -t 1 && echo terminal
            cat /proc/1/comm /proc/sys/net/core/somaxconn
            ulimit -n
            grep -c '^10\.0\.0\.5[[:space:]]*cache' /etc/hosts
            grep -E '^(nameserver|search)' /etc/resolv.conf | sort
            grep -E '^(CapBnd|NoNewPrivs|Seccomp):' /proc/self/status | tr '\t' ' '
            mkdir /denied 2>&1 | grep -o 'Operation not permitted'
            """;
        ITaskController task = on.Controller(EngineUnderTest.TaskOf("task1", static c =>
            {
                c.Command.Add(["sh", "-c", Program]);
                c.Groups.Add("1234");
                c.Tty = true;
                c.Init = true;
                c.Sysctls["net.core.somaxconn"] = "512";
                c.Ulimits.Add(
                    new Api.ContainerSpec.Types.Ulimit
                    {
                        Name = "nofile",
                        Soft = 1024,
                        Hard = 1024,
                    }
                );
                c.Hosts.Add("10.0.0.5 cache");
                c.DnsConfig = new Api.ContainerSpec.Types.DNSConfig { Nameservers = { "10.0.0.9" }, Search = { "example.test" } };
                c.CapabilityDrop.Add("ALL");
                c.CapabilityAdd.Add("CAP_NET_ADMIN");
                c.Privileges = new Api.Privileges
                {
                    NoNewPrivileges = true,
                    Seccomp = new Api.Privileges.Types.SeccompOpts
                    {
                        Mode = SeccompMode.Custom,
                        Profile = ByteString.CopyFromUtf8(
                            """{"defaultAction":"SCMP_ACT_ALLOW","syscalls":[{"names":["mkdir","mkdirat"],"action":"SCMP_ACT_ERRNO"}]}"""
                        ),
                    },
                };
            }));

        Assert.Equal(
            [
                "group",
                "terminal",
                "docker-init",
                "512",
                "1024",
                "1",
                "nameserver 10.0.0.9",
                "search example.test",
                "CapBnd: 0000000000001000",
                "NoNewPrivs: 1",
                "Seccomp: 2",
                "Operation not permitted",
            ],
            await RunToEndAsync(task)
        );
    }

    // If the kernel lacks AppArmor, the engine stores the profile and ignores it. Otherwise, the profile is only needed at startup.
    [Fact]
    public async Task PrepareAsync_AppArmorProfile_ReachesTheEngine()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = on.Controller(EngineUnderTest.TaskOf("task1", static c => c.Labels["swarm.ext.v1.apparmor"] = "my-profile"));

        await task.PrepareAsync(Cancel);

        Assert.Equal(["apparmor=my-profile"], (await on.InspectAsync(Assert.Single(await on.ContainersAsync()))).HostConfig!.SecurityOpt!);
    }

    [Fact]
    public async Task Task_WithDevices_CanOpenThem()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ClusterTask specified = EngineUnderTest.TaskOf("task1", static c =>
        {
            c.Command.Add([
                "sh",
                "-c",
                "test -c /dev/fuse && : <>/dev/fuse && echo reserved; test -c /disk && echo data >/disk && echo volume",
            ]);
            c.Mounts.Add(
                new Api.Mount
                {
                    Type = Api.Mount.Types.Type.Cluster,
                    Source = "disk",
                    Target = "/disk",
                }
            );
        });
        specified.AssignedGenericResources.Add(
            new Api.GenericResource
            {
                NamedResourceSpec = new Api.NamedGenericResource { Kind = "fuse", Value = "/dev/fuse" },
            }
        );
        specified.Volumes.Add(
            new Api.VolumeAttachment
            {
                Id = "v1",
                Source = "disk",
                Target = "/disk",
            }
        );

        Assert.Equal(["reserved", "volume"], await RunToEndAsync(on.Executor.CreateController(specified, new Disk())));
    }

    // Returns the program's output lines.
    private static async Task<List<string>> RunToEndAsync(ITaskController task)
    {
        await task.PrepareAsync(Cancel);
        await task.StartAsync(Cancel);
        await task.WaitAsync(Cancel);
        var lines = new List<string>();
        await foreach (TaskLogLine line in ((ITaskLogSource)task).ReadLogsAsync(new LogSubscriptionOptions(), Cancel))
        {
            lines.Add(Encoding.UTF8.GetString(line.Data.Span).TrimEnd());
        }

        await task.RemoveAsync(Cancel);
        return lines;
    }

    /// <summary>A block cluster volume. Any device will do to show that the container gets access.</summary>
    private sealed class Disk : ITaskDependencies
    {
        public Secret? GetSecret(string id) => null;

        public Config? GetConfig(string id) => null;

        public string GetVolumePath(string id) => "/dev/null";
    }
}
