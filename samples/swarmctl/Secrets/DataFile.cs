// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf;

namespace Swarm.Samples.Swarmctl;

/// <summary>The data file for a secret or config, given either as an argument (as in Docker) or with --file (as in SwarmKit).</summary>
internal sealed class DataFile(string description)
{
    private const string StandardInput = "-";

    // Deliberately above the secret and config size limits, which the manager enforces and reports.
    private const int MaxBytes = 1024 * 1024;

    private readonly Argument<string?> _argument = new("file")
    {
        Description = "File to read the data from (same as --file)",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _flag = Flag.Text("--file", description + " (default: standard input)", "path").WithAlias("-f");

    /// <summary>Gets the argument and flag. Add them after the object name argument.</summary>
    public IEnumerable<Symbol> Symbols => [_argument, _flag];

    /// <summary>Gets whether the user specified a file.</summary>
    /// <param name="run">The command invocation.</param>
    /// <returns>False if the data comes from standard input.</returns>
    public bool IsSet(Invocation run) => run.Result.GetValue(_argument) is not null || run.Get(_flag) is not null;

    /// <summary>Reads the data.</summary>
    /// <param name="run">The command invocation.</param>
    /// <returns>The data. The manager checks the exact limit.</returns>
    /// <exception cref="Swarm.Core.SwarmException">Both the argument and the flag were specified, or the path is a directory.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public async Task<ByteString> ReadAsync(Invocation run)
    {
        string? argument = run.Result.GetValue(_argument);
        string? flag = run.Get(_flag);
        Cli.Require(argument is null || flag is null, "use the argument or --file for the file, not both");
        string path = argument ?? flag ?? StandardInput;
        Cli.Require(!Directory.Exists(path), $"{path} is a directory, not a file");
        await using Stream stream = path == StandardInput ? await OpenInputAsync(run) : File.OpenRead(path);
        byte[] buffer = new byte[MaxBytes];
        int read = await stream.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, run.Cancellation);
        string name = path == StandardInput ? "standard input" : path;
        Cli.Require(read > 0, $"{name} is empty");
        Cli.Require(read < MaxBytes, $"{name} is larger than the limit: 500 KiB for a secret, and 1000 KiB for a config");
        return ByteString.CopyFrom(buffer.AsSpan(0, read));
    }

    private static async Task<Stream> OpenInputAsync(Invocation run)
    {
        StandardStreams streams = run.Cli.OpenStreams();
        if (streams.HasTerminal)
        {
            await run.Cli.Error.WriteLineAsync("Enter the data, then press Ctrl-D on an empty line.");
        }

        return streams.Input;
    }
}
