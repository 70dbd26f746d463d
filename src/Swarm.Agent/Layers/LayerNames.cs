// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Agent.Layers;

/// <summary>The names of the files in an <see cref="ILayerDisk"/>. Each starts with a layer's ID and a dot.</summary>
internal static class LayerNames
{
    /// <summary>Marks a file that is being written, and is of no use once its request has ended.</summary>
    public const string TemporarySuffix = ".new";

    public static bool IsValidId(string id) =>
        id.Length is > 0 and <= 128 && id.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-');

    public static string GetId(string name) => name.Split('.')[0];

    public static string Complete(string id) => $"{id}.layer";

    /// <summary>Names the start of a copy, which a later attempt continues.</summary>
    public static string Partial(string id) => $"{id}.partial";

    /// <summary>Names the executor's description of a set's files, at the time that they matched a layer.</summary>
    public static string Index(string id, string set) => id + IndexSuffix(set);

    public static string IndexSuffix(string set) =>
        $".{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(set)), 0, 16)}.index";

    public static bool IsIndex(string name) => name.EndsWith(".index", StringComparison.Ordinal);

    public static bool IsTemporary(string name) => name.EndsWith(TemporarySuffix, StringComparison.Ordinal);
}
