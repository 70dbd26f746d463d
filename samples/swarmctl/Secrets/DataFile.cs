// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf;

namespace Swarm.Samples.Swarmctl;

/// <summary>The file with the data of a secret or config: an argument as in docker, or the flag --file as in SwarmKit's tool.</summary>
internal sealed class DataFile(string description)
{
    private const string StandardInput = "-";

    // Larger than the limits of secrets and configs. The manager checks these limits and reports them in its error.
    private const int MaxBytes = 1024 * 1024;

    private readonly Argument<string?> _argument = new("file")
    {
        Description = "File with the data, the same as --file",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _flag = Flag.Text("--file", description + " (default: standard input)", "path").WithAlias("-f");

    /// <summary>Gets the argument and the flag. The argument must follow the name of the object.</summary>
    public IEnumerable<Symbol> Symbols => [_argument, _flag];

    /// <summary>Gets whether the user named a file.</summary>
    /// <param name="run">The run of the command.</param>
    /// <returns>False if the data comes from standard input.</returns>
    public bool IsSet(Invocation run) => run.Result.GetValue(_argument) is not null || run.Get(_flag) is not null;

    /// <summary>Reads the data.</summary>
    /// <param name="run">The run of the command.</param>
    /// <returns>At most 1 MiB of data. The manager rejects data of this size.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The user named two files, or a directory.</exception>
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
        return ByteString.CopyFrom(buffer.AsSpan(0, read));
    }

    private static async Task<Stream> OpenInputAsync(Invocation run)
    {
        StandardStreams streams = run.Cli.OpenStreams();
        if (streams.HasTerminal)
        {
            await run.Cli.Error.WriteLineAsync("Enter the data. Press Ctrl-D at the start of a line to end it.");
        }

        return streams.Input;
    }
}
