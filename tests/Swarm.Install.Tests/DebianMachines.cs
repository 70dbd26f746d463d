// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Text;

namespace Swarm.Install.Tests;

/// <summary>
/// Machines with Debian and systemd, but without .NET or Docker. eng/labs/machines.sh starts them, and removes them when this process
/// exits. The name <see cref="Computer"/> refers to the machine that runs the test, on the same network.
/// </summary>
internal sealed class DebianMachines : IMachines, IAsyncDisposable
{
    /// <summary>The name of the user's workstation.</summary>
    public const string Computer = "computer";

    private readonly Process _script;
    private readonly Task<string> _errors;
    private readonly Dictionary<string, string> _values = new(StringComparer.Ordinal);

    private DebianMachines(Process script, Task<string> errors)
    {
        _script = script;
        _errors = errors;
    }

    /// <summary>Gets or sets the environment variables on the user's workstation.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; set; } = new Dictionary<string, string>();

    /// <summary>Gets the SSH key file for the admin user on all machines.</summary>
    public string Key => _values["key"];

    private string Network => _values["network"];

    /// <summary>Starts the named machines and waits until they accept connections.</summary>
    public static async Task<DebianMachines> StartAsync(params string[] names)
    {
        var start = new ProcessStartInfo(Path.Combine(Tool.Root, "eng", "labs", "machines.sh"), names)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        Process script = Process.Start(start)!;
        var machines = new DebianMachines(script, script.StandardError.ReadToEndAsync());
        while (await script.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line == "ready")
            {
                return machines;
            }

            int space = line.IndexOf(' ', StringComparison.Ordinal);
            machines._values[line[..space]] = line[(space + 1)..];
        }

        string errors = await machines._errors;
        script.Dispose();
        throw new InvalidOperationException("the machines did not start: " + errors);
    }

    public string AddressOf(string machine) => _values[machine];

    /// <summary>Gets the address at which this process can reach a machine's Docker Engine, once it is installed.</summary>
    public string EngineOf(string machine) => $"unix://{_values[machine + "/"]}/run/docker.sock";

    /// <summary>Copies a file to root's home directory.</summary>
    public async Task CopyAsync(string machine, string file)
    {
        string command = $"{InNetwork(machine)} \"sudo tee '/root/{Path.GetFileName(file)}' >/dev/null\" <\"$0\"";
        (await Tool.RunProgramAsync("bash", null, "-c", command, file)).Succeeded();
    }

    /// <summary>Gets a command that copies a file from root's home directory to <see cref="Computer"/>.</summary>
    public string GetCopyCommand(string machine, string file) => $"(umask 077 && {Ssh(machine)} sudo cat '/root/{file}' >{file})";

    /// <inheritdoc/>
    public Task<ToolResult> RunAsync(string machine, string script)
    {
        if (machine == Computer)
        {
            return Tool.RunLongProgramAsync("nsenter", Environment, $"--net={Network}", "bash", "-euc", "cd \"$HOME\"\n" + script);
        }

        // Pass the script as an argument, so that its commands can't consume it from standard input.
        string text = Convert.ToBase64String(Encoding.UTF8.GetBytes("cd /root\n" + script));
        return Tool.RunLongProgramAsync("bash", null, "-c", $"{InNetwork(machine)} 'sudo bash -euc \"$(echo {text} | base64 -d)\"'");
    }

    /// <summary>Runs a script that must succeed, and returns its output.</summary>
    public async Task<string> SucceedAsync(string machine, string script) => (await RunAsync(machine, script)).Succeeded().Output;

    public async ValueTask DisposeAsync()
    {
        _script.StandardInput.Close();
        await _script.WaitForExitAsync();
        _script.Dispose();
    }

    private string InNetwork(string machine) => $"nsenter --net='{Network}' {Ssh(machine)}";

    private string Ssh(string machine) =>
        $"ssh -i '{Key}' -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR "
        + $"admin@{AddressOf(machine)}";
}
