// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.IO.Compression;
using System.Text;

namespace Swarm.Tests;

/// <summary>Creates small image archives in the format of <c>docker save</c> and <c>PublishContainer</c>.</summary>
internal sealed class TestArchive : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-images-").FullName;

    /// <summary>Gets the path to a file in the temporary directory.</summary>
    public string this[string name] => Path.Combine(_directory, name);

    /// <summary>Writes an archive with one image.</summary>
    /// <param name="name">The name of the file.</param>
    /// <param name="program">The content of the only file in the image.</param>
    /// <param name="built">The build timestamp.</param>
    /// <param name="isCompressed">True to compress the archive.</param>
    /// <returns>The path of the archive.</returns>
    public string Write(string name, string program = "program", DateTimeOffset built = default, bool isCompressed = false)
    {
        using FileStream file = File.Create(this[name]);
        using Stream content = isCompressed ? new GZipStream(file, CompressionLevel.Fastest) : file;
        using var writer = new TarWriter(content);
        Add(writer, "layer/layer.tar", CreateLayer(program, built));
        Add(
            writer,
            "config.json",
            Encoding.UTF8.GetBytes(
                $$"""
                {"os":"linux","architecture":"amd64","created":"{{built:O}}",
                 "config":{"Entrypoint":["/app/web"],"Labels":{"org.opencontainers.image.created":"{{built:O}}","kind":"web"} } }
                """
            )
        );
        Add(
            writer,
            "index.json",
            """
            {"schemaVersion":2,"manifests":[{"digest":"sha256:1",
             "annotations":{"io.containerd.image.name":"docker.io/library/web:latest","org.opencontainers.image.ref.name":"latest"}}]}
            """u8.ToArray()
        );
        Add(writer, "manifest.json", """[{"Config":"config.json","RepoTags":["web:latest"],"Layers":["layer/layer.tar"]}]"""u8.ToArray());
        return this[name];
    }

    /// <summary>Writes an archive with one multi-layer image.</summary>
    /// <param name="name">The name of the file.</param>
    /// <param name="layers">
    /// The layers, base first. Each is stored as <c>LAYER/layer.tar</c> with digest <c>sha256:LAYER</c>. Use <c>LAYER=OTHER</c> for a layer
    /// that links to another layer's file and shares its digest.
    /// </param>
    /// <returns>The path of the archive.</returns>
    public string WriteLayers(string name, params string[] layers)
    {
        using FileStream file = File.Create(this[name]);
        using var writer = new TarWriter(file);
        foreach (string layer in layers)
        {
            if (layer.Split('=') is [var link, var other])
            {
                writer.WriteEntry(new PaxTarEntry(TarEntryType.SymbolicLink, $"{link}/layer.tar") { LinkName = $"../{other}/layer.tar" });
            }
            else
            {
                Add(writer, $"{layer}/layer.tar", CreateLayer(layer, default));
            }
        }

        string digests = string.Join(',', layers.Select(static l => $"\"sha256:{l.Split('=')[^1]}\""));
        string files = string.Join(',', layers.Select(static l => $"\"{l.Split('=')[0]}/layer.tar\""));
        Add(writer, "config.json", Encoding.UTF8.GetBytes($$"""{"rootfs":{"type":"layers","diff_ids":[{{digests}}]} }"""));
        Add(
            writer,
            "manifest.json",
            Encoding.UTF8.GetBytes($$"""[{"Config":"config.json","RepoTags":["web:latest"],"Layers":[{{files}}]}]""")
        );
        return this[name];
    }

    /// <summary>Reads the names of the files in an archive.</summary>
    public static IReadOnlyList<string> ReadFiles(byte[] archive)
    {
        using var reader = new TarReader(new MemoryStream(archive));
        var files = new List<string>();
        while (reader.GetNextEntry() is { } entry)
        {
            files.Add(entry.Name);
        }

        return files;
    }

    /// <summary>Reads a text file from an archive.</summary>
    public static string Read(string path, string name)
    {
        using FileStream file = File.OpenRead(path);
        using var reader = new TarReader(file);
        while (reader.GetNextEntry() is { } entry)
        {
            if (entry.Name == name)
            {
                using var text = new StreamReader(entry.DataStream!);
                return text.ReadToEnd();
            }
        }

        return "";
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    private static byte[] CreateLayer(string program, DateTimeOffset built)
    {
        using var layer = new MemoryStream();
        using (var compressed = new GZipStream(layer, CompressionLevel.Fastest, leaveOpen: true))
        using (var writer = new TarWriter(compressed))
        {
            writer.WriteEntry(
                new PaxTarEntry(TarEntryType.RegularFile, "app/web")
                {
                    DataStream = new MemoryStream(Encoding.UTF8.GetBytes(program)),
                    ModificationTime = built,
                }
            );
        }

        return layer.ToArray();
    }

    private static void Add(TarWriter writer, string name, byte[] content) =>
        writer.WriteEntry(new PaxTarEntry(TarEntryType.RegularFile, name) { DataStream = new MemoryStream(content) });
}
