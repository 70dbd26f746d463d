// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Swarm.Tests.Engines;

/// <summary>
/// A real Docker Engine that shares nothing with the machine's own engine: it has its own data, socket, containerd, cgroups, processes,
/// mounts and network. The script eng/labs/engine.sh creates it. All its parts are removed when this object is disposed or when its process ends
/// for any reason. The engine contains the image <see cref="Image"/>. Not thread-safe: run one command at a time.
/// </summary>
public sealed class PrivateEngine : IAsyncDisposable
{
    /// <summary>
    /// The image that each engine contains. By default, it runs until it is stopped. Its command <c>web</c> serves a page on port $PORT, or
    /// on port 80.
    /// </summary>
    public const string Image = "swarm-test:latest";

    private readonly Process _script;
    private readonly Task<string> _errors;
    private readonly bool _ownDisk;

    private PrivateEngine(Process script, Task<string> errors, string root, bool ownDisk)
    {
        _ownDisk = ownDisk;
        _script = script;
        _errors = errors;
        Root = root;
        Endpoint = new Uri($"unix://{root}/docker.sock");
    }

    /// <summary>The address of the engine.</summary>
    public Uri Endpoint { get; }

    /// <summary>The directory with all files of the engine. The log file is dockerd.log.</summary>
    public string Root { get; }

    /// <summary>The file of the engine's network namespace. It exists until the engine is disposed, also while the engine is stopped.</summary>
    public string NetworkNamespace => $"/proc/{Holder}/ns/net";

    /// <summary>Starts an engine and waits until it responds and has loaded its image.</summary>
    /// <exception cref="PrivateEngineException">This machine cannot run an engine. The message contains the reason.</exception>
    public static async Task<PrivateEngine> StartAsync(PrivateEngineOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new PrivateEngineOptions();
        var start = Redirected(Path.Combine(Repository(), "eng", "labs", "engine.sh"), options.Arguments());
        start.RedirectStandardInput = true;
        var script = Process.Start(start)!;
        var errors = script.StandardError.ReadToEndAsync(CancellationToken.None);
        var said = new List<string>();
        string? line;
        while ((line = await script.StandardOutput.ReadLineAsync(cancellationToken)) is not null)
        {
            if (!line.StartsWith("root ", StringComparison.Ordinal))
            {
                said.Add(line);
                continue;
            }

            var engine = new PrivateEngine(script, errors, line["root ".Length..], options.DataSize is not null);
            try
            {
                await engine.StartAgainAsync(cancellationToken);
                return engine;
            }
            catch
            {
                await engine.DisposeAsync();
                throw;
            }
        }

        said.Add(await errors);
        script.Dispose();
        throw new PrivateEngineException("cannot start a private Docker Engine on this machine: " + string.Join(' ', said).Trim());
    }

    /// <summary>Starts the engine again after a stop or a kill.</summary>
    public Task StartAgainAsync(CancellationToken cancellationToken = default) => CommandAsync("start", cancellationToken);

    /// <summary>
    /// Stops the engine like a normal shutdown. Its containers also end, except with the option
    /// <see cref="PrivateEngineOptions.LiveRestore"/>.
    /// </summary>
    public Task StopAsync(CancellationToken cancellationToken = default) => CommandAsync("stop", cancellationToken);

    /// <summary>Kills the engine to simulate a crash.</summary>
    public Task KillAsync(CancellationToken cancellationToken = default) => CommandAsync("kill", cancellationToken);

    /// <summary>Suspends the engine. It accepts connections, but does not respond until <see cref="ResumeAsync"/>.</summary>
    public Task PauseAsync(CancellationToken cancellationToken = default) => CommandAsync("pause", cancellationToken);

    /// <summary>Resumes a suspended engine.</summary>
    public Task ResumeAsync(CancellationToken cancellationToken = default) => CommandAsync("resume", cancellationToken);

    /// <summary>
    /// Gets the command line that runs a program of this machine in the engine's network. The program replaces the started process.
    /// </summary>
    public string[] CommandInNetwork(params string[] command) => ["nsenter", "--target", Holder, "--net", "--", .. command];

    /// <summary>Runs a program of this machine in the engine's network. There, it can reach the ports of containers.</summary>
    public async Task<CommandResult> InNetworkAsync(CancellationToken cancellationToken, params string[] command)
    {
        string[] there = CommandInNetwork(command);
        using var process = Process.Start(Redirected(there[0], there[1..]))!;
        var output = process.StandardOutput.ReadToEndAsync(cancellationToken);
        var error = process.StandardError.ReadToEndAsync(cancellationToken);
        await process.WaitForExitAsync(cancellationToken);
        return new CommandResult(process.ExitCode, await output, await error);
    }

    /// <summary>
    /// Connects the networks of two engines with a cable. Both get an address. Without it, an engine has no connection to other machines.
    /// </summary>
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
                throw new PrivateEngineException($"cannot connect the engine with another one: {result.Error.Trim()}");
            }
        }
    }

    /// <summary>Fills the disk of the engine. Needs <see cref="PrivateEngineOptions.DataSize"/>.</summary>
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

    /// <summary>Frees the disk space that <see cref="FillDiskAsync"/> used.</summary>
    public Task FreeDiskAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        File.Delete(Ballast);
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
        // The benchmarks start engines, too. Only the tests keep the log.
        string log = Path.Combine(Root, "dockerd.log");
        if (TestContext.Current.PipelineStage != TestPipelineStage.Unknown && File.Exists(log))
        {
            File.Copy(log, KeptLogs.PathOf($"dockerd-{_script.Id}"), overwrite: true);
        }
    }

    // The disk is mounted only in the mount namespace of the engine. So the path leads through one of its processes.
    private string Ballast =>
        _ownDisk
            ? $"/proc/{Holder}/root{Root}/data/ballast"
            : throw new PrivateEngineException("the engine has no separate disk. Start it with a DataSize");

    private string Holder => File.ReadAllText(Path.Combine(Root, "holder.pid")).Trim();

    private async Task CommandAsync(string command, CancellationToken cancellationToken)
    {
        await _script.StandardInput.WriteLineAsync(command.AsMemory(), cancellationToken);
        await _script.StandardInput.FlushAsync(cancellationToken);
        var answer = await _script.StandardOutput.ReadLineAsync(cancellationToken)
            ?? throw new PrivateEngineException("the private Docker Engine ended unexpectedly: " + await _errors);
        if (answer != "ok")
        {
            throw new PrivateEngineException($"the command '{command}' of the private Docker Engine failed: {answer}");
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
