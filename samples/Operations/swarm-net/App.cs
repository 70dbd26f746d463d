// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Help;
using System.Text.Json;
using Swarm.Networking.Overlays;

namespace Swarm.Samples.Net;

/// <summary>The command-line interface.</summary>
internal static class App
{
    private const int Failure = 1;

    /// <summary>Runs one command.</summary>
    /// <param name="output">Receives the output.</param>
    /// <param name="error">Receives errors.</param>
    /// <param name="arguments">The command-line arguments.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(TextWriter output, TextWriter error, string[] arguments)
    {
        ParseResult result = Build(output, error).Parse(arguments);
        if (result.Errors.Count > 0 && result.Action is not HelpAction)
        {
            await error.WriteLineAsync($"Error: {result.Errors[0].Message}");
            return Failure;
        }

        try
        {
            return await result.InvokeAsync(
                new InvocationConfiguration
                {
                    Output = output,
                    Error = error,
                    EnableDefaultExceptionHandler = false,
                }
            );
        }
        catch (OperationCanceledException)
        {
            return 0;
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException or JsonException)
        {
            await error.WriteLineAsync("Error: " + e.Message);
            return Failure;
        }
    }

    private static RootCommand Build(TextWriter output, TextWriter error)
    {
        var owner = new Option<string>("--owner") { Description = "The owner of the networks", DefaultValueFactory = static _ => "swarm" };
        var file = new Argument<FileInfo>("FILE") { Description = "JSON file that describes the desired networks" };
        var watch = new Option<bool>("--watch")
        {
            Description = "Keep running until Ctrl-C: hold published ports, remove drained tasks, and repair changes by other programs",
        };

        var show = new Command("show", "Show an owner's kernel objects") { owner };
        show.SetAction(
            (parsed, _) => WithAsync(networking => WriteLines(output, networking.GetEntries(parsed.GetRequiredValue(owner)), "nothing"))
        );
        var apply = new Command("apply", "Configure the kernel to match the file") { file, watch };
        apply.SetAction(
            (parsed, token) =>
                ApplyAsync(DesiredStateFile.Read(parsed.GetRequiredValue(file)), parsed.GetValue(watch), output, error, token)
        );
        var diff = new Command("diff", "Show what apply would change. The exit code is 1 if there are differences") { file };
        diff.SetAction(
            (parsed, _) =>
                WithAsync(networking =>
                {
                    IReadOnlyList<string> steps = networking.Diff(DesiredStateFile.Read(parsed.GetRequiredValue(file)));
                    WriteLines(output, steps, "nothing to do");
                    return steps.Count == 0 ? 0 : Failure;
                })
        );
        var doctor = new Command("doctor", "Check what this machine supports and show how to fix problems");
        doctor.SetAction((_, _) => Task.FromResult(Doctor.RunChecks(output) ? 0 : Failure));
        var clean = new Command("clean", "Remove all of an owner's kernel objects") { owner };
        clean.SetAction(
            (parsed, _) =>
                WithAsync(networking =>
                    WriteReport(
                        networking.Clear(new HostNetworks(System.Net.IPAddress.Loopback, []) { Owner = parsed.GetRequiredValue(owner) }),
                        output,
                        error
                    )
                )
        );
        return new RootCommand("Configure this host's networks: tunnels, virtual IPs and published ports")
        {
            show,
            apply,
            diff,
            doctor,
            clean,
        };
    }

    private static async Task<int> ApplyAsync(
        HostNetworks desired,
        bool isWatched,
        TextWriter output,
        TextWriter error,
        CancellationToken cancellationToken
    )
    {
        await using var networking = new HostNetworking();
        int code = WriteReport(networking.Apply(desired), output, error);
        if (isWatched)
        {
            await networking.RunAsync(report => WriteReport(report, output, error), cancellationToken);
        }

        return code;
    }

    private static async Task<int> WithAsync(Func<HostNetworking, int> work)
    {
        await using var networking = new HostNetworking();
        return work(networking);
    }

    private static int WriteReport(NetworkingReport report, TextWriter output, TextWriter error)
    {
        WriteLines(output, report.Changes, "nothing to do");
        foreach (Exception failure in report.Failures)
        {
            error.WriteLine("Error: " + failure.Message);
        }

        return report.IsComplete ? 0 : Failure;
    }

    private static int WriteLines(TextWriter output, IReadOnlyList<string> lines, string none)
    {
        foreach (string line in lines.DefaultIfEmpty(none))
        {
            output.WriteLine(line);
        }

        return 0;
    }
}
