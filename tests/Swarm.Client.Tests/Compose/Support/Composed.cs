// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Compose.Tests;

/// <summary>Reads Compose files from strings. The files exist only in memory, under <c>/app</c>.</summary>
internal static class Composed
{
    public const string Directory = "/app";

    /// <summary>The other sections of the file that <see cref="Service"/> creates. Services can reference these objects.</summary>
    private const string Objects = """

        networks:
          back:
          shared: { external: true }
          host: { external: true, name: host }
        volumes:
          data:
          old: { name: old-data, external: true }
          nfs: { driver: local, driver_opts: { type: nfs }, labels: { tier: db } }
        secrets:
          pw: { environment: TAG }
          key: { external: true }
        configs:
          site: { content: text }
        """;

    public static Dictionary<string, string> Variables { get; } =
        new(StringComparer.Ordinal)
        {
            ["HOME"] = "/home/ann",
            ["TAG"] = "1.27",
            ["EMPTY"] = "",
        };

    /// <summary>Gets the absolute path of a file in the directory, including the drive on Windows.</summary>
    public static string PathOf(string file) => Path.GetFullPath($"{Directory}/{file}");

    /// <summary>Creates options for in-memory files.</summary>
    /// <param name="files">Each file's path, relative to the directory, and its contents.</param>
    public static ComposeOptions With(params (string Path, string Text)[] files)
    {
        var texts = files.ToDictionary(static f => PathOf(f.Path), static f => f.Text, StringComparer.Ordinal);
        return new ComposeOptions
        {
            Variables = Variables,
            Directory = Directory,
            ReadFile = path =>
                texts.TryGetValue(Path.GetFullPath(path), out string? text)
                    ? Encoding.UTF8.GetBytes(text)
                    : throw new FileNotFoundException("Could not find file."),
        };
    }

    /// <summary>Reads a file named <c>compose.yml</c>.</summary>
    public static Stack Read(string text, params (string Path, string Text)[] files) => ComposeFile.Parse("st", text, With(files));

    /// <summary>Reads a file under a different stack name.</summary>
    public static Stack Read(string text, string stack) => ComposeFile.Parse(stack, text, With());

    /// <summary>Reads a file whose only service is <c>web</c>.</summary>
    /// <param name="keys">The service's keys. If <c>image</c> is omitted, it defaults to <c>nginx</c>.</param>
    public static Stack ReadService(string keys, params (string Path, string Text)[] files)
    {
        string image = keys.StartsWith("image:", StringComparison.Ordinal) ? "" : "    image: nginx\n";
        string indented = string.Concat(keys.Split('\n').Select(static line => $"    {line}\n"));
        return Read($"services:\n  web:\n{image}{indented}{Objects}", files);
    }

    /// <summary>Reads a service spec.</summary>
    /// <param name="keys">The service's keys.</param>
    public static ServiceSpec Service(string keys, params (string Path, string Text)[] files) =>
        Assert.Single(ReadService(keys, files).Services);

    /// <summary>Reads an invalid file and returns the error.</summary>
    public static SwarmException Reject(string text, params (string Path, string Text)[] files) =>
        Assert.Throws<SwarmException>(() => Read(text, files));
}
