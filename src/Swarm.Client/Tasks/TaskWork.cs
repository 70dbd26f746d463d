// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;

namespace Swarm.Client.Internal;

/// <summary>Describes what a task runs, for tables.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskWork
{
    /// <summary>
    /// Gets the image of a container, the program of a process, the name of work in the application, or the runtime of any other task.
    /// </summary>
    /// <param name="spec">The spec of the task, or null.</param>
    /// <returns>The text. As in Docker's tables, it has the digest of an image only if the image has no tag. Empty without a spec.</returns>
    public static string GetName(TaskSpec? spec) =>
        spec?.RuntimeCase switch
        {
            TaskSpec.RuntimeOneofCase.Container => WithoutDigest(spec.Container.Image),
            TaskSpec.RuntimeOneofCase.Generic => GetProcess(spec)?.Command
                ?? Unpack<InProcessSpec>(spec.Generic.Payload)?.Name
                ?? spec.Generic.Kind,
            TaskSpec.RuntimeOneofCase.Attachment => "attachment",
            _ => "",
        };

    /// <summary>Gets the process that a task runs.</summary>
    /// <param name="spec">The spec of the task, or null.</param>
    /// <returns>A new message. Null if the task is not a process.</returns>
    public static ProcessSpec? GetProcess(TaskSpec? spec) => Unpack<ProcessSpec>(spec?.Generic?.Payload);

    private static string WithoutDigest(string image)
    {
        int at = image.IndexOf('@', StringComparison.Ordinal);
        return at > 0 && image.LastIndexOf(':', at) > image.LastIndexOf('/', at) ? image[..at] : image;
    }

    private static T? Unpack<T>(Any? payload)
        where T : class, IMessage, new()
    {
        try
        {
            return payload?.TryRead(out T? message) == true ? message : null;
        }
        catch (InvalidProtocolBufferException)
        {
            // Another program has written the payload. Only its runtime can read it.
            return null;
        }
    }
}
