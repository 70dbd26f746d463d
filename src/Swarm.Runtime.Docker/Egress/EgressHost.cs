// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics;
using System.Net;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>The firewall and network settings of this process's network namespace. Instances are not thread-safe.</summary>
internal sealed class EgressHost
{
    private const string Interfaces = "/proc/sys/net/ipv4/conf";
    private const string IPv6Forwarding = "/proc/sys/net/ipv6/conf/all/forwarding";
    private const string ListeningFlags = "00010000";
    private const ulong NetAdminCapability = 1 << 12;
    private static readonly TimeSpan ToolTimeout = TimeSpan.FromSeconds(30);
    private readonly Dictionary<(string Prefix, string Tool), (string Table, string Rule)[]> _applied = [];

    /// <summary>Whether the host already routes IPv6. Docker would turn this on, which makes a host ignore router advertisements.</summary>
    public static bool ForwardsIPv6 => ReadFields(IPv6Forwarding).Any(static f => f is ["1"]);

    private static string[] Tools => File.Exists(IPv6Forwarding) ? ["iptables", "ip6tables"] : ["iptables"];

    /// <summary>Checks whether this process can filter an engine's traffic. Only reads files.</summary>
    public static bool CanFilter(Uri engine) =>
        OperatingSystem.IsLinux()
        && Environment.IsPrivilegedProcess
        && ReadFields("/proc/self/status").Any(static f => f is ["CapEff:", _] && (Convert.ToUInt64(f[1], 16) & NetAdminCapability) != 0)
        && Tools.All(static tool => FindProgram(tool + "-restore") is not null)
        && SharesNetworkWith(engine);

    /// <summary>Checks whether an engine is known to run in this process's network namespace. Only reads files.</summary>
    public static bool SharesNetworkWith(Uri engine) =>
        engine.Scheme == "unix" && IsListeningLocally(Uri.UnescapeDataString(engine.AbsolutePath));

    public static bool HasInterface(string prefix) =>
        Directory.Exists(Interfaces) && Directory.EnumerateDirectories(Interfaces, prefix + "*").Any();

    /// <summary>Gets the DNS servers that engines before version 28 query from inside a container.</summary>
    public static IReadOnlyList<IPAddress> GetResolvers() =>
        [
            .. ReadFields("/etc/resolv.conf")
                .Concat(ReadFields("/run/systemd/resolve/resolv.conf"))
                .Select(static f => f is ["nameserver", _, ..] && IPAddress.TryParse(f[1].Split('%')[0], out IPAddress? a) ? a : null)
                .OfType<IPAddress>()
                .Where(static a => !IPAddress.IsLoopback(a))
                .Distinct(),
        ];

    /// <summary>Installs rules. Unless forced, does so only if they have changed or some are missing.</summary>
    /// <returns>True if rules were missing, or if the first call found none that enforce anything.</returns>
    /// <exception cref="TaskControllerException">The firewall could not be read or changed.</exception>
    public async Task<bool> ApplyAsync(EgressRules rules, bool force)
    {
        bool wereMissing = false;
        foreach (string tool in Tools)
        {
            string saved = await RunAsync(tool + "-save", [], "");
            string script = rules.CreateScript(tool == "ip6tables", saved);
            (string Table, string Rule)[] wanted = [.. rules.FindNodeRules(script)];
            (string Table, string Rule)[] installed = [.. rules.FindNodeRules(saved)];
            (string Table, string Rule)[]? applied = _applied.GetValueOrDefault((rules.Prefix, tool));
            wereMissing |= applied is null ? !installed.Any(static r => r.Table == "mangle") : installed.Length < applied.Length;
            if (force || !Enumerable.SequenceEqual(applied ?? [], wanted) || installed.Length != wanted.Length)
            {
                await RunAsync(tool + "-restore", ["--noflush", "--wait"], script);
                _applied[(rules.Prefix, tool)] = wanted;
            }
        }

        return wereMissing;
    }

    // The kernel lists only this network namespace's sockets, which rules out rootless engines and sockets mounted into a container.
    private static bool IsListeningLocally(string socket) =>
        ReadFields("/proc/self/net/unix")
            .Any(f => f is [_, _, _, ListeningFlags, _, _, _, _] && (f[7] == socket || "/var" + f[7] == socket || f[7] == "/var" + socket));

    private static IEnumerable<string[]> ReadFields(string path)
    {
        try
        {
            return File.ReadAllLines(path).Select(static line => line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static string? FindProgram(string name) =>
        $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin"
            .Split(':')
            .Where(static directory => directory.StartsWith('/'))
            .Select(directory => Path.Combine(directory, name))
            .FirstOrDefault(File.Exists);

    // Not cancelable: an abandoned iptables-restore could overwrite newer rules.
    private static async Task<string> RunAsync(string program, string[] arguments, string input)
    {
        using var process = new System.Diagnostics.Process();
        process.StartInfo = new ProcessStartInfo(FindProgram(program) ?? program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        try
        {
            process.Start();
        }
        catch (Win32Exception e)
        {
            throw new TaskControllerException($"cannot update the egress rules: {program} did not start: {e.Message}", e);
        }

        using var limit = new CancellationTokenSource(ToolTimeout);
        using CancellationTokenRegistration kill = limit.Token.Register(() => process.Kill());
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        Task<string> error = process.StandardError.ReadToEndAsync();
        try
        {
            await process.StandardInput.WriteAsync(input);
            process.StandardInput.Close();
        }
        catch (IOException)
        {
            // The program exited early, and its error output says why.
        }

        await process.WaitForExitAsync();
        string reason = limit.IsCancellationRequested ? "timed out" : (await error).Trim().ReplaceLineEndings(" ");
        return process.ExitCode == 0
            ? await output
            : throw new TaskControllerException($"cannot update the egress rules: {program} failed: {reason}");
    }
}
