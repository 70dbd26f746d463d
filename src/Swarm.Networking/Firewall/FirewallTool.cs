// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics;

namespace Swarm.Networking.Firewall;

/// <summary>Runs a firewall command-line tool in a network namespace.</summary>
internal static class FirewallTool
{
    private const int MaxLines = 6;
    private const int MaxLine = 200;

    /// <summary>Runs a tool and returns its output.</summary>
    /// <exception cref="FirewallException">The tool is not installed, or it failed.</exception>
    public static string Run(NetworkNamespace ns, string program, IEnumerable<string> arguments, string input = "") =>
        TryRun(ns, program, arguments, input, out string output, out string error)
            ? output
            : throw new FirewallException($"{program} failed: {Truncate(error)}");

    public static bool TryRun(
        NetworkNamespace ns,
        string program,
        IEnumerable<string> arguments,
        string input,
        out string output,
        out string error
    )
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        Process process;
        try
        {
            // A child process inherits the network namespace of the thread that starts it.
            process = ns.Run(() => Process.Start(start)!);
        }
        catch (Win32Exception e)
        {
            throw new FirewallException(
                $"failed to start {program} ({e.Message}): install it (on Debian: \"apt-get install {PackageOf(program)}\")",
                e
            )
            {
                IsToolMissing = true,
            };
        }

        using (process)
        {
            // Drain stdout and stderr while writing stdin, or the tool could block on a full pipe.
            Task<(string StandardOutput, string StandardError)> reading = process.ReadAllTextAsync();
            try
            {
                process.StandardInput.Write(input);
                process.StandardInput.Close();
            }
            catch (IOException)
            {
                // The tool exited before reading all of its input. The reason is on stderr.
            }

            process.WaitForExit();
            (output, error) = reading.GetAwaiter().GetResult();
            return process.ExitCode == 0;
        }
    }

    // Errors may quote an entire rule, which can include a map with thousands of entries.
    private static string Truncate(string error) =>
        string.Join('\n', error.Trim().Split('\n').Take(MaxLines).Select(static l => l.Length > MaxLine ? l[..MaxLine] + "…" : l));

    private static string PackageOf(string program) => program == "nft" ? "nftables" : "iptables";
}
