// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.DockerClients.Tests;

/// <summary>
/// A machine with a private Docker Engine and a swarmd in that engine's network namespace. Clients talk to swarmd's Docker API. The node is
/// not in a cluster until a client creates or joins one.
/// </summary>
internal sealed class ApiNode : IAsyncDisposable
{
    private readonly string _directory;
    private readonly string[] _arguments;
    private NodeProcess? _process;

    private ApiNode(string name, string directory, PrivateEngine engine, string[] arguments)
    {
        _directory = directory;
        Name = name;
        Engine = engine;
        Socket = Path.Combine(directory, name + ".sock");
        _arguments =
        [
            Tool.Path("swarmd"),
            "--idle",
            "--docker-api",
            "unix://" + Socket,
            "--engine-addr",
            engine.Endpoint.OriginalString,
            "--state-dir",
            Path.Combine(directory, name),
            "--hostname",
            name,
            "--listen-control-api",
            Path.Combine(directory, name + ".control"),
            .. arguments,
        ];
    }

    /// <summary>
    /// Gets the line that scripts must run before <c>docker swarm join</c> so that it waits for the join to finish on a busy machine.
    /// </summary>
    public static string WaitForJoin { get; } = $". '{Path.Combine(Tool.Root, "eng", "lib", "docker.sh")}'";

    public string Name { get; }

    /// <summary>Gets the engine that runs the containers.</summary>
    public PrivateEngine Engine { get; }

    /// <summary>Gets the path of swarmd's Docker API socket.</summary>
    public string Socket { get; }

    /// <summary>Gets swarmd's log.</summary>
    public string Log => _process?.Output ?? "";

    /// <summary>Starts the engine. Once the machine has an address, call <see cref="StartAsync"/> to start swarmd.</summary>
    /// <param name="name">The host name.</param>
    /// <param name="directory">A directory for files, which several machines can share.</param>
    /// <param name="label">An engine label.</param>
    /// <param name="isInstalled">Whether to use this machine's engine instead of the current one.</param>
    /// <param name="arguments">Additional swarmd arguments.</param>
    public static async Task<ApiNode> CreateAsync(
        string name,
        string directory,
        string? label = null,
        bool isInstalled = false,
        params string[] arguments
    )
    {
        var options = new PrivateEngineOptions
        {
            Name = name,
            Label = label,
            IsInstalled = isInstalled,
        };
        return new(name, directory, await PrivateEngine.StartAsync(options), arguments);
    }

    /// <summary>Gives the machine a non-loopback address, which a node needs even if it has no peers.</summary>
    public async Task AddAddressAsync()
    {
        string[] command = Script(
            """
            set -e
            ip link add lan0 type veth peer name lan1
            ip address add 10.99.0.1/24 dev lan0
            ip link set lan0 up
            ip link set lan1 up
            """
        );
        (await Tool.RunProgramAsync(command[0], null, command[1..])).Succeeded();
    }

    /// <summary>Starts swarmd, and waits until its API responds.</summary>
    public async Task StartAsync()
    {
        string[] command = Engine.CommandInNetwork(_arguments);
        _process = NodeProcess.StartProgram(command[0], [], command[1..]);
        await Eventually.TrueAsync(
            $"the Docker API of {Name} responds",
            async () => (await RunAsync("docker version")).ExitCode == 0,
            () => Task.FromResult(Log)
        );
    }

    /// <summary>Stops swarmd until <see cref="StartAsync"/> is called.</summary>
    public async Task StopAsync()
    {
        await _process!.DisposeAsync();
        _process = null;
    }

    /// <summary>Kills swarmd, as a crash would.</summary>
    public async Task KillAsync()
    {
        await _process!.KillAsync();
        await StopAsync();
    }

    /// <summary>Restarts swarmd.</summary>
    public async Task RestartAsync()
    {
        await StopAsync();
        await StartAsync();
    }

    /// <summary>Gets the environment variables that point clients at the API and isolate them from the user's settings.</summary>
    public Dictionary<string, string> Environment =>
        new()
        {
            ["DOCKER_HOST"] = "unix://" + Socket,
            ["DOCKER_CONFIG"] = Directory.CreateDirectory(Path.Combine(_directory, "config")).FullName,
            ["LC_ALL"] = "C.UTF-8",
        };

    /// <summary>Gets the command line that runs a bash script on this machine.</summary>
    public string[] Script(string text) => Engine.CommandInNetwork("bash", "-c", text);

    /// <summary>Runs a bash script on this machine, with <see cref="Environment"/>.</summary>
    public Task<ToolResult> RunAsync(string script, params (string Name, string Value)[] variables)
    {
        Dictionary<string, string> environment = Environment;
        foreach ((string name, string value) in variables)
        {
            environment[name] = value;
        }

        string[] command = Script($"cd '{_directory}'\n{script}");
        return Tool.RunLongProgramAsync(command[0], environment, command[1..]);
    }

    /// <summary>Runs a script that must succeed, and returns its output.</summary>
    public async Task<string> SucceedAsync(string script, params (string Name, string Value)[] variables)
    {
        ToolResult result = await RunAsync(script, variables);
        Assert.True(result.ExitCode == 0, $"{script}\nexit code {result.ExitCode}\n{result.Output}\n{result.Error}\n{Log}");
        return result.Output;
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            await _process.DisposeAsync();
        }

        await Engine.DisposeAsync();
    }
}
