// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Swarm.Raft.Hosting;

namespace RaftKeyValue;

internal enum Operation
{
    Put,
    Delete,
    Increment,
}

internal sealed record Command(Operation Operation, string Key, string Value);

internal sealed record Reply(int Status, string Text);

/// <summary>The replicated state. Every member applies the same commands in the same order.</summary>
internal sealed class KeyValueState : RaftStateMachine<Command, Reply>
{
    private ImmutableDictionary<string, string> _pairs = ImmutableDictionary<string, string>.Empty;

    public string? Find(string key) => _pairs.GetValueOrDefault(key);

    protected override Reply Apply(Command command)
    {
        string? previous = Find(command.Key);
        switch (command.Operation)
        {
            case Operation.Put:
                _pairs = _pairs.SetItem(command.Key, command.Value);
                return previous is null ? new Reply(201, "created") : new Reply(200, "replaced");
            case Operation.Delete:
                _pairs = _pairs.Remove(command.Key);
                return previous is null ? new Reply(404, $"key '{command.Key}' not found") : new Reply(200, "deleted");
            case Operation.Increment when Add(previous ?? "0", command.Value) is { } sum:
                _pairs = _pairs.SetItem(command.Key, sum);
                return new Reply(200, sum);
            default:
                // Report a bad command in the result. An exception would stop every member.
                return new Reply(409, "the value, the increment and their sum must be 64-bit integers");
        }
    }

    protected override Action<Stream> CaptureSnapshot()
    {
        // The dictionary is immutable, so this version can be streamed to disk while writes continue.
        ImmutableDictionary<string, string> pairs = _pairs;
        return output => JsonSerializer.Serialize(output, pairs);
    }

    protected override void WriteSnapshot(Stream output) => CaptureSnapshot().Invoke(output);

    protected override void ReadSnapshot(Stream input)
    {
        _pairs = JsonSerializer.Deserialize<ImmutableDictionary<string, string>>(input)!;

        // Every start tests the snapshot methods on the empty state, which is not worth reporting.
        if (!_pairs.IsEmpty)
        {
            Console.WriteLine($"Restored {_pairs.Count} keys from a snapshot.");
        }
    }

    private static string? Add(string left, string right) =>
        long.TryParse(left, CultureInfo.InvariantCulture, out long a)
        && long.TryParse(right, CultureInfo.InvariantCulture, out long b)
        && (b < 0 ? a >= long.MinValue - b : a <= long.MaxValue - b)
            ? (a + b).ToString(CultureInfo.InvariantCulture)
            : null;
}
