// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Docker.Exec;
using Swarm.Runtime.Internal;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>A workspace or a volume, which a test reaches both through the executor and with scripts.</summary>
/// <param name="RunAsync">Runs a script in its top directory, given its input. Returns its output.</param>
internal sealed record Place(IFileSet Files, Func<string, byte[], Task<byte[]>> RunAsync)
{
    public ClusterTask? Task { get; init; }

    public ITaskController? Controller { get; init; }

    /// <summary>Runs a script. In both the script and its output, each character is one byte.</summary>
    public async Task<string> ShellAsync(string script) =>
        Encoding.Latin1.GetString(await RunAsync("sh -e", Encoding.Latin1.GetBytes(script)));

    /// <summary>Returns the new index.</summary>
    public async Task<byte[]> RestoreAsync(params IEnumerable<byte[]> archives)
    {
        using var index = new MemoryStream();
        await Files.RestoreAsync(
            archives.Select(static Stream (a) => new MemoryStream(a)).ToAsyncEnumerable(),
            index,
            CancellationToken.None
        );
        return index.ToArray();
    }
}

/// <summary>An engine with an executor, and an image that has GNU's file tools in <c>/gnu</c> and an anonymous volume at <c>/data</c>.</summary>
internal sealed class FileLab(EngineUnderTest on, bool isGVisor) : IAsyncDisposable
{
    public const string Image = "localhost/files:1";
    public const string GVisor = "gvisor";

    private const string BuildImage = """
        mkdir -p files/{bin,etc,gnu,data/old,srv/{gone/sub,moved/sub,replaced/sub,emptied/sub,kept}}
        cd files
        cp /bin/busybox bin/
        for name in $(bin/busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
        for tool in $(type -P tar find md5sum touch getfattr setfattr setfacl setcap); do
          cp "$tool" gnu/
          for library in $(ldd "$tool" | grep -oE '/[^ ]+'); do cp -L --parents "$library" .; done
        done
        echo root:x:0:0:root:/:/bin/sh >etc/passwd
        for file in data/old/{a,b} srv/{gone,moved,replaced,emptied}/sub/file srv/kept/{gone,edited,chmod,renamed,linked,directory}; do
          echo "$file" >"$file"
        done
        tar -c . | curl -sS --fail-with-body --unix-socket ../docker.sock -X POST -T - \
          'http://engine/images/create?fromSrc=-&repo=localhost/files:1&changes=VOLUME%20/data&changes=ENV%20PATH%3D/bin'
        """;

    private const string Runtime = "runsc";

    private int _count;

    /// <param name="kind"><c>current</c> or <c>installed</c> for Docker, <c>podman</c>, or <see cref="GVisor"/>.</param>
    public static async Task<FileLab> StartAsync(string kind = "current")
    {
        EngineUnderTest on = await SnapshotEngine.StartAsync(kind);
        CommandResult built = await on.Engine.InNetworkAsync(SnapshotEngine.Cancel, "bash", "-ec", $"cd '{on.Engine.Root}'\n{BuildImage}");
        Assert.True(built.ExitCode == 0, built.Error);
        on.Configure = static options => options.AllowedRuntimes.Add(Runtime);
        await on.RestartExecutorAsync();
        return new FileLab(on, isGVisor: kind == GVisor);
    }

    /// <summary>Prepares a sandbox that has little memory and no capabilities. Scripts have those that its guest has borrowed.</summary>
    public async Task<Place> CreateWorkspaceAsync(Action<Api.ContainerSpec>? change = null)
    {
        var task = new ClusterTask
        {
            Id = $"task{++_count}",
            NodeId = EngineUnderTest.NodeId,
            ServiceAnnotations = new Api.Annotations { Name = $"box{_count}" },
            Spec = new Api.TaskSpec
            {
                Container = new Api.ContainerSpec
                {
                    Image = Image,
                    CapabilityDrop = { "ALL" },
                    Privileges = new Api.Privileges { NoNewPrivileges = true },
                },
                Resources = new Api.ResourceRequirements { Limits = new Api.Resources { MemoryBytes = isGVisor ? 512 << 20 : 64 << 20 } },
            },
        };
        TaskSettings.LeaseLabel.Set(task.ServiceAnnotations.Labels, TimeSpan.FromHours(1));
        if (isGVisor)
        {
            task.Spec.Container.Labels[ContainerSettings.RuntimeLabel] = Runtime;
        }

        TaskSettings.SuspendableLabel.Set(task.ServiceAnnotations.Labels, true);
        change?.Invoke(task.Spec.Container);
        return await PrepareAsync(task);
    }

    /// <summary>Suspends a workspace, and starts its container again for another task.</summary>
    public async Task<Place> ResumeAsync(Place workspace)
    {
        await workspace.Controller!.ShutdownAsync();
        ClusterTask task = workspace.Task!.Clone();
        task.ServiceAnnotations.Labels[TaskSettings.ResumesLabel] = TaskSettings.GetResumedTaskId(task) ?? task.Id;
        task.Id = $"task{++_count}";
        Place resumed = await PrepareAsync(task);
        await resumed.Controller!.StartAsync();
        return resumed;
    }

    public async Task<Place> CreateVolumeAsync(string name, bool isAdministrator = false)
    {
        await on.Others.Volumes.CreateAsync(new VolumesCreateParameters { Name = name });
        return new Place(on.Executor.Data.GetVolume(name, identity: ""), RunAsync);

        // A volume that another program's container uses is refused, so each script gets a new one.
        async Task<byte[]> RunAsync(string script, byte[] input)
        {
            var create = new CreateContainerParameters
            {
                Image = Image,
                Cmd = ["sleep", "1000"],
                HostConfig = new HostConfig
                {
                    Binds = [$"{name}:/volume"],
                    NetworkMode = "none",
                    CapAdd = isAdministrator ? ["SYS_ADMIN"] : [],
                },
            };
            string id = (await on.Others.Containers.CreateContainerAsync(create)).ID;
            await on.Others.Containers.StartContainerAsync(id, new ContainerStartParameters());
            byte[] output = await ExecuteAsync(id, $"cd /volume; {script}", input);
            await on.Others.Containers.KillContainerAsync(id, new ContainerKillParameters());
            await on.Others.Containers.RemoveContainerAsync(id, new ContainerRemoveParameters { Force = true, RemoveVolumes = true });
            return output;
        }
    }

    public ValueTask DisposeAsync() => on.DisposeAsync();

    private async Task<Place> PrepareAsync(ClusterTask task)
    {
        ITaskController controller = on.Controller(task);
        await controller.PrepareAsync();
        string id = (await ((IContainerStatusSource)controller).GetContainerStatusAsync())!.ContainerId;
        return new Place((IFileSet)controller, (script, input) => ExecuteAsync(id, script, input)) { Task = task, Controller = controller };
    }

    private async Task<byte[]> ExecuteAsync(string container, string script, byte[] input)
    {
        var create = new ContainerExecCreateParameters
        {
            Cmd = ["sh", "-ec", script],
            AttachStdin = true,
            AttachStdout = true,
            AttachStderr = true,
            DetachKeys = ExecProcess.UnusedKeys,
        };
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        string id = (await on.Others.Exec.CreateContainerExecAsync(container, create)).ID;
        using ExecConnection connection = await ExecConnection.OpenAsync(on.Executor.Services.Access, id, terminal: null, limit.Token);
        Task writing = WriteAsync();
        using MemoryStream output = new(),
            errors = new();
        while (await connection.ReadAsync(limit.Token) is { } chunk)
        {
            (chunk.Stream == Api.LogStream.Stderr ? errors : output).Write(chunk.Data.Span);
        }

        await Eventually.TrueAsync("the script has exited", async () => !(await on.Others.Exec.InspectContainerExecAsync(id)).Running);
        long? code = (await on.Others.Exec.InspectContainerExecAsync(id)).ExitCode;
        Assert.True(code == 0 && errors.Length == 0, $"The script exited with {code}: {Encoding.UTF8.GetString(errors.ToArray())}");
        await writing;
        return output.ToArray();

        async Task WriteAsync()
        {
            await connection.WriteAsync(input, limit.Token);
            await connection.CloseInputAsync();
        }
    }
}
