// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Swarm.Client;
using Swarm.Core.Internal;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Owns one test's engines and applications, and adds their state and logs to any failure.</summary>
internal sealed class SandboxLab : IAsyncDisposable
{
    /// <summary>BusyBox, with an anonymous volume at <c>/data</c>.</summary>
    public const string Image = "with-volume:1";

    /// <summary>Like <see cref="Image"/>, but its only file is <see cref="Binary"/>.</summary>
    public const string BareImage = "bare:1";
    public const string Binary = "/busybox-only";
    public const int EchoPort = 7000;

    /// <summary>The name of a container that runs the application itself, and so is not a leftover.</summary>
    public const string ApplicationContainer = "application";

    private readonly TemporaryDirectory _home = new();
    private readonly List<PrivateEngine> _engines = [];
    private readonly List<LabApplication> _applications = [];

    private SandboxLab()
    {
        File.SetUnixFileMode(_home.Root, (UnixFileMode)0b111_101_101);
        Directory.CreateDirectory(Shared).UnixFileMode = (UnixFileMode)0b111_111_111;
    }

    /// <summary>Gets a TCP echo server that has no shell, tar or nc for the executor to use.</summary>
    public static ContainerSandboxBuilder EchoServer =>
        Sandbox.Image(BareImage).Command(Binary, "nc", "-ll", "-p", $"{EchoPort}", "-e", Binary, "cat").ReadyOnPort(EchoPort);

    /// <summary>Gets the directory that scripts see as <c>/shared</c>.</summary>
    public string Shared => PathOf("shared");

    public static async Task RunAsync(Func<SandboxLab, Task> test, TimeSpan? limit = null)
    {
        await using var lab = new SandboxLab();
        try
        {
            // The extra minute lets a wait inside the test time out first, with its more specific message.
            await test(lab).WaitAsync(limit ?? (TestLimits.Hang + TimeSpan.FromMinutes(1)));
        }
        catch (Exception e)
        {
            string[] reports = await Task.WhenAll(lab._applications.Select(static app => app.DescribeAsync()));
            string objects = await TryReadAsync(lab.ListEngineObjectsAsync);
            Assert.Fail($"{e}\n\nOn the engines:\n{objects}\n\n{string.Join("\n\n", reports)}\n\nFull logs: {TestLogFiles.PathOf("*")}");
        }
    }

    public static async Task<string> TryReadAsync(Func<Task<string>> read)
    {
        try
        {
            return await read().WaitAsync(TestLimits.Hang);
        }
        catch (Exception e)
        {
            return $"unknown: {e.Message}";
        }
    }

    public static byte[] RandomBytes(int length, int seed = 1)
    {
        byte[] bytes = new byte[length];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }

    public string PathOf(string name) => _home.At(name);

    public ContainerRunBuilder Shell(string script) =>
        RunBuilder.Image(Image).Command("sh", "-c", script).Container(c => c.Bind(Shared, "/shared"));

    public ContainerSandboxBuilder Box(string script) =>
        Sandbox.Image(Image).Command("sh", "-c", script).Container(c => c.Bind(Shared, "/shared"));

    /// <summary>Counts how often a script has executed <c>echo &gt;&gt;/shared/NAME</c>.</summary>
    public long CountMarks(string name) => new FileInfo(Path.Combine(Shared, name)) is { Exists: true } file ? file.Length : 0;

    public void Mark(string name) => File.AppendAllText(Path.Combine(Shared, name), "\n");

    public async Task<PrivateEngine> StartEngineAsync(PrivateEngineOptions? options = null)
    {
        PrivateEngine engine = await PrivateEngine.StartAsync(options);
        _engines.Add(engine);
        string script = $$"""
            cd '{{engine.Root}}'
            mkdir bare
            cp /bin/busybox bare{{Binary}}
            import() {
              tar -C $1 -c . | curl -sS --fail-with-body --unix-socket docker.sock -X POST -T - \
                "http://engine/images/create?fromSrc=-&repo=$2&changes=VOLUME%20/data&changes=CMD%20%5B%22sh%22%5D"
            }
            import image {{Image}}
            import bare {{BareImage}}
            """;
        (await Tool.RunProgramAsync("bash", null, "-ec", script)).Succeeded();
        return engine;
    }

    public T Add<T>(T application)
        where T : LabApplication
    {
        _applications.Add(application);
        return application;
    }

    public async Task<EmbeddedApplication> StartApplicationAsync(PrivateEngine? engine = null)
    {
        EmbeddedApplication app = Add(new EmbeddedApplication(PathOf($"app-{_applications.Count}"), engine ?? await StartEngineAsync()));
        await app.StartAsync();
        return app;
    }

    /// <summary>Removes a machine for good: its process, its engine and its state.</summary>
    public async Task DestroyAsync(ApplicationProcess host)
    {
        _applications.Remove(host);
        _engines.Remove(host.Engine);
        await host.DisposeAsync();
        await host.Engine.DisposeAsync();
        Directory.Delete(host.Home, recursive: true);
    }

    /// <summary>Lists the containers and volumes on all engines, one per line.</summary>
    public async Task<string> ListEngineObjectsAsync()
    {
        var lines = new List<string>();
        foreach (PrivateEngine engine in _engines)
        {
            using DockerClient docker = new DockerClientBuilder().WithEndpoint(engine.Endpoint).Build();
            var containers = await docker.Containers.ListContainersAsync(new() { All = true });
            var volumes = await docker.Volumes.ListAsync(CancellationToken.None);
            lines.AddRange(
                from container in containers
                where container.Names is not [$"/{ApplicationContainer}"]
                select $"container {string.Join(',', container.Names ?? [])}: {container.Status}"
            );
            lines.AddRange(
                from volume in volumes.Volumes ?? []
                where !volume.Name.StartsWith(EngineVolumes.GuestPrefix, StringComparison.Ordinal)
                select $"volume {volume.Name}"
            );
        }

        return string.Join('\n', lines.Take(LabApplication.ReportLines));
    }

    public async Task WaitForNoLeftoversAsync(SwarmClient swarm)
    {
        await Eventually.TrueAsync("all tasks are deleted", async () => (await swarm.Tasks.ListAsync()).Count == 0);
        await Eventually.TrueAsync("all containers and volumes are deleted", async () => (await ListEngineObjectsAsync()).Length == 0);
        await Eventually.TrueAsync("no runs or sandboxes are listed", async () =>
            !await swarm.Sandboxes.ListAsync(new() { IncludeRuns = true }).AnyAsync()
        );
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await Task.WhenAll(_applications.Select(static app => app.DisposeAsync().AsTask()));
        }
        finally
        {
            await Task.WhenAll(_engines.Select(static engine => engine.DisposeAsync().AsTask()));
            _home.Dispose();
        }
    }
}
