// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Swarm.Api.Ext;

namespace Swarm.Samples.RaftTool;

/// <summary>Formats objects as JSON, in the standard format of Protocol Buffers.</summary>
internal static class Text
{
    private static readonly JsonFormatter Formatter = new(
        JsonFormatter.Settings.Default.WithIndentation().WithTypeRegistry(TypeRegistry.FromMessages(ProcessSpec.Descriptor))
    );

    /// <summary>Formats one object.</summary>
    /// <param name="message">The object.</param>
    /// <returns>JSON with several lines.</returns>
    public static string Of(IMessage message)
    {
        try
        {
            return Formatter.Format(message);
        }
        catch (InvalidOperationException)
        {
            // Only the executor knows the type of this payload. Print its bytes instead.
            return JsonFormatter.ToDiagnosticString(message);
        }
    }
}
