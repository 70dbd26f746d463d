// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;

namespace Swarm.EngineApi.Logs;

/// <summary>
/// Writes log lines in Docker's form. With frames, each line has a header of 8 bytes: the stream, three zeros, and the length. The output
/// of terminals has no frames. Not thread-safe.
/// </summary>
/// <param name="output">Receives the bytes.</param>
/// <param name="hasFrames">True to write frames.</param>
/// <param name="hasTimestamps">True to start each line with its time.</param>
/// <param name="hasDetails">True to write the details of each line before its text.</param>
internal sealed class LogWriter(IBufferWriter<byte> output, bool hasFrames, bool hasTimestamps, bool hasDetails)
{
    private const string ContextPrefix = "com.docker.swarm.";
    private const int HeaderBytes = 8;
    private const byte SystemErrors = 3;

    /// <summary>Writes a line.</summary>
    /// <param name="line">The line, with its line end.</param>
    /// <param name="context">The task, service and node of the line.</param>
    public void Write(LogMessage line, LogContext context)
    {
        var prefix = new StringBuilder();
        if (hasTimestamps)
        {
            prefix.Append(FormatTime(line.Timestamp)).Append(' ');
        }

        if (hasDetails)
        {
            prefix.AppendJoin(',', GetDetails(line, context)).Append(' ');
        }

        Write(line.Stream == LogStream.Stderr ? (byte)2 : (byte)1, prefix.ToString(), line.Data.Span);
    }

    /// <summary>Writes an error that ends the logs. The client shows it, and ends with an error.</summary>
    public void WriteError(string message) => Write(SystemErrors, $"Error grabbing logs: {message}\n", []);

    // The client finds the task of a line in its details. So labels of the user cannot replace these values.
    private static IEnumerable<string> GetDetails(LogMessage line, LogContext context)
    {
        var details = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (LogAttr attribute in line.Attrs)
        {
            details[attribute.Key] = attribute.Value;
        }

        details[ContextPrefix + "node.id"] = context.NodeId;
        details[ContextPrefix + "service.id"] = context.ServiceId;
        details[ContextPrefix + "task.id"] = context.TaskId;
        return details.Select(static d => $"{Escape(d.Key)}={Escape(d.Value)}");
    }

    private static string Escape(string text) => Uri.EscapeDataString(text).Replace("%20", "+", StringComparison.Ordinal);

    // All times have the same length, with all nine digits of the fraction.
    private static string FormatTime(Timestamp? time)
    {
        DateTimeOffset seconds = time is null ? DateTimeOffset.MinValue : DateTimeOffset.FromUnixTimeSeconds(time.Seconds);
        int nanoseconds = time?.Nanos ?? 0;
        return string.Create(CultureInfo.InvariantCulture, $"{seconds:yyyy-MM-dd'T'HH:mm:ss}.{nanoseconds:D9}Z");
    }

    private void Write(byte stream, string prefix, ReadOnlySpan<byte> text)
    {
        int prefixBytes = Encoding.UTF8.GetByteCount(prefix);
        int header = hasFrames ? HeaderBytes : 0;
        Span<byte> target = output.GetSpan(header + prefixBytes + text.Length);
        if (hasFrames)
        {
            target[..HeaderBytes].Clear();
            target[0] = stream;
            BinaryPrimitives.WriteInt32BigEndian(target[4..], prefixBytes + text.Length);
        }

        Encoding.UTF8.GetBytes(prefix, target[header..]);
        text.CopyTo(target[(header + prefixBytes)..]);
        output.Advance(header + prefixBytes + text.Length);
    }
}
