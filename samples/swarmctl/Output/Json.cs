// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Writes objects as JSON, in the format that Protocol Buffers defines.</summary>
internal static class Json
{
    private static readonly JsonFormatter.Settings _settings = JsonFormatter.Settings.Default.WithTypeRegistry(
        TypeRegistry.FromMessages(ProcessSpec.Descriptor)
    );

    private static readonly JsonFormatter _formatter = new(_settings.WithIndentation());
    private static readonly JsonFormatter _lineFormatter = new(_settings);

    /// <summary>Writes one object.</summary>
    /// <param name="message">The object.</param>
    public static void Write(TextWriter output, IMessage message) => output.WriteLine(Format(message));

    /// <summary>Writes objects as an array.</summary>
    /// <param name="messages">The objects.</param>
    public static void Write(TextWriter output, IEnumerable<IMessage> messages) =>
        output.WriteLine("[" + string.Join(",\n", messages.Select(Format)) + "]");

    /// <summary>Formats one object in one line.</summary>
    /// <param name="message">The object.</param>
    /// <returns>The JSON text.</returns>
    public static string FormatLine(IMessage message) => FormatWith(_lineFormatter, message);

    private static string Format(IMessage message) => FormatWith(_formatter, message);

    private static string FormatWith(JsonFormatter formatter, IMessage message)
    {
        try
        {
            return formatter.Format(message);
        }
        catch (InvalidOperationException e)
        {
            // The object contains a payload of a type that only an executor knows.
            throw new SwarmException(SwarmErrorCode.Unimplemented, "cannot write this object as JSON: " + e.Message, e);
        }
    }
}
