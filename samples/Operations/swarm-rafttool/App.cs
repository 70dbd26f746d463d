// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Help;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Samples.RaftTool.Commands;

namespace Swarm.Samples.RaftTool;

/// <summary>The command-line interface.</summary>
internal static class App
{
    /// <summary>The exit code returned when a command fails or <c>verify</c> finds errors.</summary>
    public const int Failure = 1;

    /// <summary>Parses and runs a command.</summary>
    /// <param name="output">Receives the output.</param>
    /// <param name="error">Receives error messages.</param>
    /// <param name="time">The clock used for certificate operations.</param>
    /// <returns>The exit code.</returns>
    public static int Run(TextWriter output, TextWriter error, TimeProvider time, string[] arguments)
    {
        ParseResult result = Build(output, time).Parse(arguments);
        if (result.Errors.Count > 0 && result.Action is not HelpAction)
        {
            error.WriteLine($"Error: {result.Errors[0].Message}");
            return Failure;
        }

        try
        {
            return result.Invoke(
                new InvocationConfiguration
                {
                    Output = output,
                    Error = error,
                    EnableDefaultExceptionHandler = false,
                }
            );
        }
        catch (Exception e) when (e is SwarmException or ManagerLockedException or IOException or UnauthorizedAccessException)
        {
            error.WriteLine("Error: " + e.Message);
            return Failure;
        }
        catch (Exception e)
        {
            // Report unexpected errors on one line too, without a stack trace.
            error.WriteLine($"Error: internal error: {e.GetType().Name}: {e.Message}");
            return Failure;
        }
    }

    private static RootCommand Build(TextWriter output, TimeProvider time)
    {
        var directoryOptions = new StateDirectoryOptions();
        var root = new RootCommand("Inspect the Raft data of a stopped manager")
        {
            DecryptCommand.Build(directoryOptions, output),
            DumpLogCommand.Build(directoryOptions, output),
            DumpSnapshotCommand.Build(directoryOptions, output),
            DumpObjectCommand.Build(directoryOptions, output),
            VerifyCommand.Build(directoryOptions, output),
            CertificateCommands.BuildRenew(directoryOptions, output, time),
            CertificateCommands.BuildDowngrade(directoryOptions, output),
        };
        root.Options.Add(directoryOptions.StateDirectory);
        root.Options.Add(directoryOptions.UnlockKey);
        root.SetAction(static result => new HelpAction().Invoke(result));
        return root;
    }
}
