// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>A list of values. Immutable.</summary>
/// <param name="at">The place of the list.</param>
/// <param name="items">The values.</param>
/// <param name="merge">What happens to the value of an earlier file.</param>
internal sealed class ComposeList(ComposePosition at, IReadOnlyList<ComposeNode> items, MergeMode merge = MergeMode.Combine)
    : ComposeNode(at, 1 + items.Sum(static i => i.Size), merge)
{
    /// <summary>Gets the values.</summary>
    public IReadOnlyList<ComposeNode> Items => items;

    /// <inheritdoc/>
    public override int Depth => items.Count == 0 ? 0 : 1 + items.Max(static i => i.Depth);

    /// <inheritdoc/>
    public override string Kind => "a list";

    /// <inheritdoc/>
    public override ComposeNode With(MergeMode mode) => new ComposeList(At, items, mode);
}
