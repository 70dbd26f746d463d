// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Describes a tree with GNU's tools, which share no code with the guest.</summary>
internal static class FileListing
{
    // Some paths are too long for any call, so contents and attributes are listed by file name only.
    private const string Script = """
        list() {
          /gnu/find . \( -path ./proc -o -path ./sys -o -path ./dev -o -path ./.swarm -o -path ./.dockerenv -o -path ./run/.containerenv \
            -o -path ./etc/hosts -o -path ./etc/hostname -o -path ./etc/resolv.conf -o -path ./run/secrets \) -prune -o "$@"
        }
        list -printf '%p\1%y %m %U:%G %T@ %l\1%D:%i\1%s\1%b\0'
        printf '\2'
        list -type f -execdir /gnu/md5sum -z {} +
        printf '\2'
        list -execdir /gnu/getfattr --no-dereference --dump --match - --encoding hex {} +
        """;

    public static async Task<string[]> ReadAsync(Place place)
    {
        string[] parts = (await place.ShellAsync(Script)).Split('\u0002');
        List<string[]> entries = [.. Split(parts[0], "\0").Select(static entry => entry.Split('\u0001'))];
        ILookup<string, string> names = entries.ToLookup(static fields => fields[2], static fields => fields[0]);
        IEnumerable<string> attributes = Split(parts[2], "\n\n").Select(static file => string.Join(' ', Split(file, "\n")));
        return [.. entries.Select(Describe), .. Split(parts[1], "\0"), .. attributes.Order(StringComparer.Ordinal)];

        string Describe(string[] fields)
        {
            long length = long.Parse(fields[3], CultureInfo.InvariantCulture);
            bool isSparse = length > 1 << 20 && long.Parse(fields[4], CultureInfo.InvariantCulture) * 512 < length / 2;
            return fields[1][0] == 'd'
                ? $"{fields[0]} {fields[1]}"
                : $"{fields[0]} {fields[1]} {length} {(isSparse ? "sparse" : "dense")} is {names[fields[2]].First()}";
        }
    }

    public static void AssertSame(string[] expected, string[] actual)
    {
        IEnumerable<string> differences = expected
            .Except(actual)
            .Select(static line => $"- {line}")
            .Concat(actual.Except(expected).Select(static line => $"+ {line}"));
        Assert.True(
            expected.SequenceEqual(actual),
            string.Join('\n', differences.OrderBy(static d => d[2..], StringComparer.Ordinal).Take(20))
        );
    }

    private static IEnumerable<string> Split(string text, string separator) =>
        text.Split(separator, StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal);
}
