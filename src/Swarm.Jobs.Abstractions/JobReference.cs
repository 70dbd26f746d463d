// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Swarm.Jobs;

/// <summary>Names a job of any queue, or the batch for which this job waits. Immutable.</summary>
public sealed class JobReference
{
    private const int MaxIdLength = 256;
    private const int MaxQueueLength = 63;

    /// <summary>Names a job that the cluster has.</summary>
    /// <param name="queue">The name of its queue. Case is ignored.</param>
    /// <param name="id">Its id.</param>
    /// <exception cref="ArgumentException">The name or the id is not valid.</exception>
    public JobReference(string queue, string id)
        : this(queue, id, succeededIfMissing: false)
    {
        ArgumentNullException.ThrowIfNull(id);
        if (id.Length is 0 or > MaxIdLength || !IsPrintable(id))
        {
            throw new ArgumentException($"Use an id of 1 to {MaxIdLength} characters, without control characters.", nameof(id));
        }

        if (queue.Length is 0 or > MaxQueueLength || !IsName(queue))
        {
            throw new ArgumentException(
                $"Use a queue name of 1 to {MaxQueueLength} letters, digits, dots, hyphens and underscores.",
                nameof(queue)
            );
        }
    }

    private JobReference(string queue, string id, bool succeededIfMissing)
    {
        ArgumentNullException.ThrowIfNull(queue);
        Queue = queue;
        Id = id;
        SucceededIfMissing = succeededIfMissing;
    }

    /// <summary>Gets the name of the queue.</summary>
    public string Queue { get; }

    /// <summary>Gets the id of the job.</summary>
    public string Id { get; }

    /// <summary>Gets whether <see cref="EnqueueOptions.After"/> treats a missing job as succeeded, instead of failing the call.</summary>
    /// <value>Default: false. <see cref="FromEnqueueResult"/> copies it from <see cref="EnqueueResult.IsDeletedOnSuccess"/>.</value>
    public bool SucceededIfMissing { get; init; }

    /// <summary>Names the job of an enqueue.</summary>
    /// <param name="result">The result of the enqueue.</param>
    [return: NotNullIfNotNull(nameof(result))]
    public static implicit operator JobReference?(EnqueueResult? result) => result is null ? null : FromEnqueueResult(result);

    /// <summary>Names the job of an enqueue. A job without an id that the cluster no longer has counts as succeeded.</summary>
    /// <param name="result">The result of the enqueue.</param>
    public static JobReference FromEnqueueResult(EnqueueResult result)
    {
        ArgumentNullException.ThrowIfNull(result);
        return new(result.Queue, result.Id, result.IsDeletedOnSuccess);
    }

    private static bool IsName(string text)
    {
        foreach (char c in text)
        {
            if (!char.IsLetterOrDigit(c) && c is not ('-' or '_' or '.'))
            {
                return false;
            }
        }

        return true;
    }

    private static bool IsPrintable(ReadOnlySpan<char> text)
    {
        while (Rune.DecodeFromUtf16(text, out Rune rune, out int length) == OperationStatus.Done && !Rune.IsControl(rune))
        {
            text = text[length..];
        }

        return text.IsEmpty;
    }
}
