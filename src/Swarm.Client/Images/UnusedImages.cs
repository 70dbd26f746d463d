// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Identifies the images on a node that no service needs. Immutable.</summary>
/// <param name="needed">The images referenced by any task, service or revision.</param>
internal sealed class UnusedImages(IEnumerable<string> needed)
{
    private const string IdPrefix = "sha256:";

    private readonly string[] _texts = [.. needed.Distinct()];

    private IEnumerable<ImageReference> References => Parse(_texts);

    /// <summary>Determines whether an image is unused.</summary>
    /// <param name="all">False to match only unused versions of referenced images.</param>
    public bool Contains(NodeImage image, bool all)
    {
        ImageReference[] names = [.. Parse(image.Names.Concat(image.Digests))];
        bool isNeeded =
            _texts.Any(text =>
                image.Id.StartsWith(text, StringComparison.Ordinal) || image.Id.StartsWith(IdPrefix + text, StringComparison.Ordinal)
            ) || References.Any(reference => names.Any(name => IsSame(reference, name)));
        return !isNeeded
            && (all || (names.Length > 0 && names.All(name => References.Any(reference => IsSameRepository(reference, name)))));
    }

    private static IEnumerable<ImageReference> Parse(IEnumerable<string> texts) =>
        texts.Where(static text => ImageReference.FindError(text) is null).Select(ImageReference.Parse);

    private static bool IsSameRepository(ImageReference first, ImageReference second) =>
        first.Registry == second.Registry && first.Repository == second.Repository;

    private static bool IsSame(ImageReference reference, ImageReference name) =>
        IsSameRepository(reference, name)
        && (name.Digest is null ? name.TagOrDefault == reference.TagOrDefault : name.Digest == reference.Digest);
}
