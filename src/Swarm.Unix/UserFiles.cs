// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Unix;

/// <summary>Reads the files that people write and edit. Every error is an <see cref="IOException"/> that names the file.</summary>
public static class UserFiles
{
    /// <summary>The maximum file size: 8 MiB.</summary>
    public const int MaxBytes = 8 << 20;

    private static readonly UTF8Encoding _strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Reads a text file. See <see cref="Decode"/>.</summary>
    public static string ReadText(string path) => Decode(ReadBytes(path), path);

    /// <summary>Like <see cref="ReadText"/>, for a file such as a certificate, where no text would silently mean the default.</summary>
    public static string ReadRequiredText(string path) =>
        ReadText(path) is { } text && !string.IsNullOrWhiteSpace(text) ? text : throw new IOException($"{path} is empty");

    /// <summary>Reads a file of at most <see cref="MaxBytes"/>.</summary>
    public static byte[] ReadBytes(string path)
    {
        using FileStream file = Directory.Exists(path) ? throw new IOException($"{path} is a directory, not a file") : File.OpenRead(path);
        return ReadBytes(file, path);
    }

    /// <summary>Reads a stream of at most <see cref="MaxBytes"/>, such as a pipe.</summary>
    public static byte[] ReadBytes(Stream stream, string name)
    {
        using var data = new MemoryStream();
        byte[] buffer = new byte[16 << 10];
        while (stream.Read(buffer) is > 0 and var read)
        {
            data.Write(buffer, 0, read);
            if (data.Length > MaxBytes)
            {
                throw new IOException($"{name} is larger than the limit of {MaxBytes >> 20} MiB");
            }
        }

        return data.ToArray();
    }

    /// <summary>Decodes UTF-8, or the encoding that a byte order mark names.</summary>
    public static string Decode(byte[] data, string name)
    {
        using var reader = new StreamReader(new MemoryStream(data), _strict);
        try
        {
            // UTF-16 without a byte order mark is valid UTF-8, in which every other character is a NUL.
            string text = reader.ReadToEnd();
            return text.Contains('\0', StringComparison.Ordinal) ? throw new DecoderFallbackException() : text;
        }
        catch (DecoderFallbackException)
        {
            // The inner exception is left out, because it quotes bytes that may be secret.
            throw new IOException($"{name} is not UTF-8 text: save it with the encoding UTF-8");
        }
    }
}
