// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Net;

namespace Swarm.Managers.Tests;

/// <summary>
/// A network of simulated machines. Each machine is a network namespace with its own address, and a bridge in another namespace connects
/// them. To cut one direction, frames are sent to a nonexistent MAC address, so they are silently dropped as if by a broken switch.
/// </summary>
internal sealed class MachineNetwork : IAsyncDisposable
{
    private const string Nobody = "02:00:00:00:00:ff";

    // Each process keeps one namespace alive. It exits with this process, because its standard input is then closed.
    private readonly List<Process> _holders = [];
    private readonly List<Process> _tools = [];

    private MachineNetwork() { }

    private int Bridge => _holders.Count - 1;

    public static async Task<MachineNetwork> CreateAsync(int machines)
    {
        var network = new MachineNetwork();
        try
        {
            for (int i = 0; i <= machines; i++)
            {
                network._holders.Add(await HoldAsync(network));
            }

            int wire = machines;
            var commands = new List<string> { "link add name wire type bridge", "link set wire up" };
            for (int i = 0; i < machines; i++)
            {
                commands.Add($"link add name m{i} type veth peer name eth0 address {Hardware(i)} netns {network._holders[i].Id}");
                commands.Add($"link set m{i} master wire up");
            }

            await network.IpAsync(wire, commands);
            for (int i = 0; i < machines; i++)
            {
                // Without segmentation offload, the bridge sees packets at their real size.
                await network.IpAsync(
                    i,
                    [
                        "link set lo up",
                        $"address add {Address(i)}/24 dev eth0",
                        "link set eth0 gso_max_segs 1 up",
                        .. network.Ways(i, _ => false),
                    ]
                );
            }

            return network;
        }
        catch
        {
            await network.DisposeAsync();
            throw;
        }
    }

    public static string Address(int machine) => string.Create(CultureInfo.InvariantCulture, $"10.77.0.{machine + 1}");

    /// <summary>Returns the prefix that runs a command on a machine, without creating an additional process.</summary>
    public string[] On(int machine) =>
        ["--target", _holders[machine].Id.ToString(CultureInfo.InvariantCulture), .. UserNamespace(), "--net", "--"];

    /// <summary>Cuts some directions between machines, and restores all others.</summary>
    /// <param name="isCut">Returns true to drop frames from the first machine to the second.</param>
    public async Task DisconnectAsync(Func<int, int, bool> isCut)
    {
        for (int i = 0; i < _holders.Count - 1; i++)
        {
            int from = i;
            await IpAsync(from, Ways(from, to => isCut(from, to)));
        }
    }

    /// <summary>Restores all directions.</summary>
    public Task ReconnectAsync() => DisconnectAsync(static (_, _) => false);

    /// <summary>Silently drops packets that match any of these nftables expressions, replacing the previous ones.</summary>
    public Task DropAsync(params IEnumerable<string> matches) =>
        RunAsync(
            Bridge,
            ["nft", "-f", "-"],
            [
                "flush ruleset",
                "add table bridge faults",
                "add chain bridge faults loss { type filter hook forward priority 0; }",
                .. matches.Select(static match => $"add rule bridge faults loss {match} drop"),
            ]
        );

    /// <summary>Black-holes every established connection, like a firewall that has lost its state. New connections work.</summary>
    public async Task ForgetConnectionsAsync()
    {
        var matches = new List<string>();
        for (int i = 0; i < Bridge; i++)
        {
            string sockets = await RunAsync(i, ["ss", "-Htn", "state", "established"]);
            foreach (string line in sockets.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                string[] columns = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
                matches.Add(
                    $"ip saddr {Address(i)} tcp sport {IPEndPoint.Parse(columns[2]).Port} tcp dport {IPEndPoint.Parse(columns[3]).Port}"
                );
            }
        }

        Assert.NotEmpty(matches);
        await DropAsync(matches);
    }

    /// <summary>Adds latency between all machines for good. Uses VDE, because not every kernel has netem.</summary>
    /// <param name="roundTripMilliseconds">The added round-trip time.</param>
    /// <param name="directory">A directory for VDE's sockets.</param>
    public async Task AddLatencyAsync(int roundTripMilliseconds, string directory)
    {
        for (int i = 0; i < Bridge; i++)
        {
            string hub = Path.Combine(directory, $"hub-{i}");
            await IpAsync(Bridge, [$"tuntap add near{i} mode tap", $"tuntap add far{i} mode tap", $"link add cable{i} up type bridge"]);
            StartOnBridge("vde_switch", "--hub", "--tap", $"near{i}", "--sock", hub);
            await Eventually.TrueAsync("the VDE hub is listening", () => Task.FromResult(File.Exists(Path.Combine(hub, "ctl"))));

            // A round trip crosses two cables, twice each.
            StartOnBridge("wirefilter", "-v", $"{hub}:tap://far{i}", "-d", $"{roundTripMilliseconds / 4}");
            await IpAsync(
                Bridge,
                [$"link set near{i} master cable{i} up", $"link set far{i} master wire up", $"link set m{i} master cable{i}"]
            );
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Process tool in _tools)
        {
            tool.Kill();
            await tool.WaitForExitAsync();
            tool.Dispose();
        }

        _tools.Clear();
        foreach (Process holder in _holders)
        {
            holder.StandardInput.Close();
            await holder.WaitForExitAsync();
            holder.Dispose();
        }

        _holders.Clear();
    }

    private static string Hardware(int machine) => string.Create(CultureInfo.InvariantCulture, $"02:00:00:00:00:{machine + 1:x2}");

    // Only root can create network namespaces. Other users must first become root in a user namespace.
    private static string[] UserNamespace() => Environment.IsPrivilegedProcess ? [] : ["--user", "--preserve-credentials"];

    private static async Task<Process> HoldAsync(MachineNetwork network)
    {
        string[] command;
        if (Environment.IsPrivilegedProcess)
        {
            command = ["unshare", "--net", "cat"];
        }
        else if (network._holders.Count == 0)
        {
            command = ["unshare", "--user", "--map-root-user", "--net", "cat"];
        }
        else
        {
            command = ["nsenter", .. network.On(0), "unshare", "--net", "cat"];
        }

        var start = new ProcessStartInfo(command[0], command[1..]) { RedirectStandardInput = true, RedirectStandardOutput = true };
        Process holder = Process.Start(start)!;
        await holder.StandardInput.WriteLineAsync("there");
        await holder.StandardInput.FlushAsync();
        return await holder.StandardOutput.ReadLineAsync() == "there"
            ? holder
            : throw new InvalidOperationException("Network namespaces cannot be created. Run this test as root, or allow user namespaces.");
    }

    private IEnumerable<string> Ways(int from, Func<int, bool> isCut) =>
        Enumerable
            .Range(0, _holders.Count - 1)
            .Where(to => to != from)
            .Select(to => $"neighbour replace {Address(to)} lladdr {(isCut(to) ? Nobody : Hardware(to))} nud permanent dev eth0");

    private Task<string> IpAsync(int machine, IEnumerable<string> commands) => RunAsync(machine, ["ip", "-batch", "-"], commands);

    private void StartOnBridge(params string[] command) =>
        _tools.Add(
            Process.Start(
                new ProcessStartInfo("nsenter", [.. On(Bridge), .. command]) { RedirectStandardInput = true, RedirectStandardOutput = true }
            )!
        );

    private async Task<string> RunAsync(int machine, string[] command, params IEnumerable<string> input)
    {
        var start = new ProcessStartInfo("nsenter", [.. On(machine), .. command])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using Process process = Process.Start(start)!;
        await process.StandardInput.WriteAsync(string.Concat(input.Select(static line => $"{line}\n")));
        process.StandardInput.Close();
        string[] output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return process.ExitCode == 0 ? output[0] : throw new InvalidOperationException($"{command[0]}: {output[1]}");
    }
}
