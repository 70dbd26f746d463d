// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Swarm.Tests.Engines;

/// <summary>
/// A real Docker Engine, created by eng/labs/engine.sh and preloaded with <see cref="Image"/>. Its data, socket, containerd, cgroups,
/// processes, mounts and network are isolated from the host's engine. Everything is cleaned up on disposal or when the owning process exits
/// for any reason. This type is not thread-safe; run one command at a time.
/// </summary>
public sealed class PrivateEngine : IAsyncDisposable
{
    /// <summary>
    /// The image preloaded into every engine. Its default command runs until stopped, and its <c>web</c> command serves a page on $PORT (80
    /// by default).
    /// </summary>
    public const string Image = "swarm-test:latest";

    private readonly Process _script;
    private readonly Task<string> _errors;
    private readonly bool _hasDedicatedDisk;

    private PrivateEngine(Process script, Task<string> errors, string root, bool hasDedicatedDisk)
    {
        _hasDedicatedDisk = hasDedicatedDisk;
        _script = script;
        _errors = errors;
        Root = root;
        Endpoint = new Uri($"unix://{root}/docker.sock");
    }

    /// <summary>The address of the engine.</summary>
    public Uri Endpoint { get; }

    /// <summary>The directory that holds the engine's files, including dockerd.log.</summary>
    public string Root { get; }

    /// <summary>The path to the engine's network namespace. It remains valid until disposal, even while the engine is stopped.</summary>
    public string NetworkNamespace => $"/proc/{Holder}/ns/net";

    /// <summary>Starts an engine and waits until it responds and has loaded its image.</summary>
    /// <exception cref="PrivateEngineException">This machine cannot run an engine. The message contains the reason.</exception>
    public static async Task<PrivateEngine> StartAsync(PrivateEngineOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new PrivateEngineOptions();
        var start = Redirected(Path.Combine(Repository(), "eng", "labs", "engine.sh"), options.Arguments());
        start.RedirectStandardInput = true;
        if (options.IsInstalled)
        {
            start.Environment["SWARM_ENGINE"] = "installed";
        }

        var script = Process.Start(start)!;
        var errors = script.StandardError.ReadToEndAsync(CancellationToken.None);
        var messages = new List<string>();
        string? line;
        while ((line = await script.StandardOutput.ReadLineAsync(cancellationToken)) is not null)
        {
            if (!line.StartsWith("root ", StringComparison.Ordinal))
            {
                messages.Add(line);
                continue;
            }

            var engine = new PrivateEngine(script, errors, line["root ".Length..], options.DataSize is not null);
            try
            {
                await engine.RestartAsync(cancellationToken);
                return engine;
            }
            catch
            {
                await engine.DisposeAsync();
                throw;
            }
        }

        messages.Add(await errors);
        script.Dispose();
        throw new PrivateEngineException("cannot start a private Docker Engine on this machine: " + string.Join(' ', messages).Trim());
    }

    /// <summary>Restarts the engine after it has been stopped or killed.</summary>
    public Task RestartAsync(CancellationToken cancellationToken = default) => CommandAsync("start", cancellationToken);

    /// <summary>
    /// Shuts down the engine gracefully. Its containers also stop unless <see cref="PrivateEngineOptions.LiveRestore"/> is set.
    /// </summary>
    public Task StopAsync(CancellationToken cancellationToken = default) => CommandAsync("stop", cancellationToken);

    /// <summary>Kills the engine to simulate a crash.</summary>
    public Task KillAsync(CancellationToken cancellationToken = default) => CommandAsync("kill", cancellationToken);

    /// <summary>Suspends the engine. It accepts connections, but does not respond until <see cref="ResumeAsync"/>.</summary>
    public Task PauseAsync(CancellationToken cancellationToken = default) => CommandAsync("pause", cancellationToken);

    /// <summary>Resumes a suspended engine.</summary>
    public Task ResumeAsync(CancellationToken cancellationToken = default) => CommandAsync("resume", cancellationToken);

    /// <summary>
    /// Wraps a host command to run in the engine's network namespace. The wrapper execs the command, preserving the process ID.
    /// </summary>
    public string[] CommandInNetwork(params string[] command) => ["nsenter", "--target", Holder, "--net", "--", .. command];

    /// <summary>Wraps a command to run with the engine's network, mounts and processes. Killing the wrapper kills the command.</summary>
    public string[] CommandOnMachine(params string[] command) =>
        ["nsenter", "--target", Holder, "--net", "--mount", "--pid", "--", "setpriv", "--pdeathsig", "KILL", .. command];

    /// <summary>Runs a host command in the engine's network namespace, where container ports are reachable.</summary>
    public async Task<CommandResult> InNetworkAsync(CancellationToken cancellationToken, params string[] command)
    {
        string[] there = CommandInNetwork(command);
        using var process = Process.Start(Redirected(there[0], there[1..]))!;
        var output = process.StandardOutput.ReadToEndAsync(cancellationToken);
        var error = process.StandardError.ReadToEndAsync(cancellationToken);
        await process.WaitForExitAsync(cancellationToken);
        return new CommandResult(process.ExitCode, await output, await error);
    }

    /// <summary>Connects two otherwise isolated engines with a veth pair and assigns each an address.</summary>
    /// <param name="address">The address of this engine, for example <c>10.99.0.1/24</c>.</param>
    /// <param name="otherAddress">The address of the other engine.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task ConnectAsync(string address, PrivateEngine other, string otherAddress, CancellationToken cancellationToken = default)
    {
        const string link = "lan0";
        await RunAsync(this, "link", "add", link, "type", "veth", "peer", "name", link, "netns", other.Holder);
        foreach ((PrivateEngine engine, string own) in new[] { (this, address), (other, otherAddress) })
        {
            await RunAsync(engine, "address", "add", own, "dev", link);
            await RunAsync(engine, "link", "set", link, "up");
        }

        async Task RunAsync(PrivateEngine engine, params string[] arguments)
        {
            CommandResult result = await engine.InNetworkAsync(cancellationToken, ["ip", .. arguments]);
            if (result.ExitCode != 0)
            {
                throw new PrivateEngineException($"cannot connect the two engines: {result.Error.Trim()}");
            }
        }
    }

    /// <summary>Fills the engine's disk. Requires <see cref="PrivateEngineOptions.DataSize"/>.</summary>
    public async Task FillDiskAsync(CancellationToken cancellationToken = default)
    {
        await using var file = new FileStream(Ballast, FileMode.Create, FileAccess.Write, FileShare.None, bufferSize: 0);
        var some = new byte[64 * 1024];
        for (var size = some.Length; size > 0; )
        {
            try
            {
                await file.WriteAsync(some.AsMemory(0, size), cancellationToken);
            }
            catch (IOException)
            {
                size /= 2;
            }
        }
    }

    /// <summary>Fills the engine's disk until only a share of it, from 0 to 1, is free.</summary>
    public void LeaveFree(double share)
    {
        var disk = new DriveInfo(Path.GetDirectoryName(Ballast)!);
        long GetExcess() => disk.AvailableFreeSpace - (long)(disk.TotalSize * share);

        // The free space of btrfs is an estimate that only a sync updates, so approach it in steps.
        for (long excess = GetExcess(); excess > 64 << 10; excess = GetExcess())
        {
            long bytes = excess > 8 << 20 ? excess / 2 : excess;
            File.OpenHandle($"{Ballast}-{Guid.NewGuid()}", FileMode.CreateNew, FileAccess.Write, preallocationSize: bytes).Dispose();
            using Process sync = Process.Start("sync", ["--file-system", disk.Name]);
            sync.WaitForExit();
        }
    }

    /// <summary>Frees the disk space that <see cref="FillDiskAsync"/> and <see cref="LeaveFree"/> used.</summary>
    public Task FreeDiskAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Array.ForEach(Directory.GetFiles(Path.GetDirectoryName(Ballast)!, "ballast*"), File.Delete);
        return Task.CompletedTask;
    }

    /// <summary>Removes the engine, its containers and all its files.</summary>
    public async ValueTask DisposeAsync()
    {
        KeepLog();
        _script.StandardInput.Close();
        await _script.WaitForExitAsync(CancellationToken.None);
        _script.Dispose();
    }

    private void KeepLog()
    {
        // Keep the log only for tests, not for benchmarks.
        string log = Path.Combine(Root, "dockerd.log");
        if (TestContext.Current.PipelineStage != TestPipelineStage.Unknown && File.Exists(log))
        {
            File.Copy(log, TestLogFiles.PathOf($"dockerd-{_script.Id}"), overwrite: true);
        }
    }

    // The disk is mounted only in the engine's mount namespace, so reach it through /proc.
    private string Ballast =>
        _hasDedicatedDisk
            ? $"/proc/{Holder}/root{Root}/data/ballast"
            : throw new PrivateEngineException("the engine has no separate disk. Start it with a DataSize");

    private string Holder => File.ReadAllText(Path.Combine(Root, "holder.pid")).Trim();

    private async Task CommandAsync(string command, CancellationToken cancellationToken)
    {
        await _script.StandardInput.WriteLineAsync(command.AsMemory(), cancellationToken);
        await _script.StandardInput.FlushAsync(cancellationToken);
        var response = await _script.StandardOutput.ReadLineAsync(cancellationToken)
            ?? throw new PrivateEngineException("the private Docker Engine exited unexpectedly: " + await _errors);
        if (response != "ok")
        {
            throw new PrivateEngineException($"the private Docker Engine command '{command}' failed: {response}");
        }
    }

    private static ProcessStartInfo Redirected(string file, IEnumerable<string> arguments) =>
        new(file, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };

    private static string Repository()
    {
        var at = AppContext.BaseDirectory;
        while (at is not null && !File.Exists(Path.Combine(at, "eng", "labs", "engine.sh")))
        {
            at = Path.GetDirectoryName(at);
        }

        return at ?? throw new PrivateEngineException("cannot find eng/labs/engine.sh above " + AppContext.BaseDirectory);
    }
}
