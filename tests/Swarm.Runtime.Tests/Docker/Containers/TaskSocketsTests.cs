// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Net.Sockets;
using Swarm.Runtime.Docker.Containers;
using Swarm.Unix;

namespace Swarm.Runtime.Docker.Tests.Containers;

/// <summary>Tests which socket a task gets when it mounts the engine's socket.</summary>
[Needs(TestMachine.Linux)]
public sealed class TaskSocketsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-sockets-").FullName;
    private readonly List<Socket> _open = [];

    private string Engine => Path.Combine(_directory, "engine.sock");

    private string Api => Path.Combine(_directory, "api.sock");

    public void Dispose()
    {
        _open.ForEach(static s => s.Dispose());
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public void Put_TaskWithTheSocketOfTheEngine_GetsTheApiOfTheNode()
    {
        Listen(Engine);
        Listen(Api);
        var sockets = new TaskSockets(new Uri("unix://" + Engine), Api);
        ContainerPlan plan = Plan(Engine);

        sockets.Put(plan.Create, "t1");

        string source = plan.Create.HostConfig.Mounts[0].Source;
        Assert.Equal(FileStatus.Get(Api).Inode, FileStatus.Get(source).Inode);
        Assert.Equal("/var/lib/data", plan.Create.HostConfig.Mounts[1].Source);

        sockets.DeleteUnknown(static id => id == "t1");
        Assert.True(File.Exists(source));
        sockets.Delete("t1");
        Assert.False(File.Exists(source));
        Assert.True(File.Exists(Api));
    }

    [Fact]
    public void Put_TaskWithTheSocketOfTheApi_CanBeRepeated()
    {
        Listen(Api);
        var sockets = new TaskSockets(new Uri("unix://" + Engine), Api);
        ContainerPlan first = Plan(Api);
        sockets.Put(first.Create, "t1");
        File.Delete(Api);
        Listen(Api);

        ContainerPlan second = Plan(Api);
        sockets.Put(second.Create, "t1");

        Assert.Equal(first.Create.HostConfig.Mounts[0].Source, second.Create.HostConfig.Mounts[0].Source);
        Assert.Equal(FileStatus.Get(Api).Inode, FileStatus.Get(second.Create.HostConfig.Mounts[0].Source).Inode);
    }

    [Fact]
    public void Put_ApiHasNotStartedYet_CanBeRepeated()
    {
        Listen(Engine);
        var sockets = new TaskSockets(new Uri("unix://" + Engine), Api);

        var error = Assert.Throws<TaskControllerException>(() => sockets.Put(Plan(Engine).Create, "t1"));

        Assert.Equal(TaskControllerErrorKind.Temporary, error.Kind);
        Listen(Api);
        sockets.Put(Plan(Engine).Create, "t1");
    }

    [Fact]
    public void Put_NodeWithoutApi_ChangesNothing()
    {
        Listen(Engine);
        var sockets = new TaskSockets(new Uri("unix://" + Engine), api: null);
        ContainerPlan plan = Plan(Engine);

        sockets.Put(plan.Create, "t1");

        Assert.Equal(Engine, plan.Create.HostConfig.Mounts[0].Source);
    }

    private static ContainerPlan Plan(string source) =>
        Tasks.Plan(
            Tasks.Of(spec =>
                spec.Mounts.AddRange([
                    new Swarm.Api.Mount
                    {
                        Type = Swarm.Api.Mount.Types.Type.Bind,
                        Source = source,
                        Target = "/var/run/docker.sock",
                    },
                    new Swarm.Api.Mount
                    {
                        Type = Swarm.Api.Mount.Types.Type.Bind,
                        Source = "/var/lib/data",
                        Target = "/data",
                    },
                ])
            )
        );

    private void Listen(string path)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        _open.Add(socket);
        socket.Bind(new UnixDomainSocketEndPoint(path));
        socket.Listen();
    }
}
