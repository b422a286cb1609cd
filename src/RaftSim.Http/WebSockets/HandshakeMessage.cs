using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;

namespace RaftSim.Http;

/// <summary>
/// A message of the mutual challenge and response: the connecting side's hello, or the listening side's challenge. Each MAC
/// covers its role and all messages so far, so it is valid for one pair of nonces, one direction and one receiver.
/// <c>docs/internals/TRANSPORT.md</c> describes the protocol.
/// </summary>
internal sealed class HandshakeMessage
{
    /// <summary>The size of the connecting side's proof.</summary>
    public const int ProofBytes = HMACSHA256.HashSizeInBytes;

    private const int Fields = 4;
    private const int NonceDigits = 32;

    // The fourth field. Release 0.14.0 requires it, but accepts any value, as this one does.
    private const string Flag = "1";

    private readonly string[] _fields;

    /// <summary>Creates a message with a new nonce.</summary>
    public HandshakeMessage(ServerAddress from, ServerAddress to) => _fields =
    [
        RandomNumberGenerator.GetHexString(NonceDigits), Uri.EscapeDataString(from.ToString()),
        Uri.EscapeDataString(to.ToString()), Flag,
    ];

    private HandshakeMessage(string[] fields) => _fields = fields;

    /// <summary>The address that the sender advertises.</summary>
    public ServerAddress From => new(Uri.UnescapeDataString(_fields[1]));

    /// <summary>The address of the intended receiver.</summary>
    public ServerAddress To => new(Uri.UnescapeDataString(_fields[2]));

    private string Text => string.Join(' ', _fields);

    /// <summary>
    /// Derives the key of a secret. HMAC would replace a long key with its SHA-256 hash, which version 0.4.0 has disclosed.
    /// </summary>
    public static byte[] KeyOf(string secret) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(secret), ProofBytes, info: [.. "RaftSim WebSocket"u8]);

    /// <summary>Returns the message in a header and the key that it proves; <see langword="null"/> if it proves none.</summary>
    /// <param name="header">The header.</param>
    /// <param name="keys">This server's keys.</param>
    /// <param name="hello">The hello that the message responds to; <see langword="null"/> if it is a hello.</param>
    public static (HandshakeMessage Message, byte[] Key)? Verify(string header, IEnumerable<byte[]> keys, HandshakeMessage? hello)
    {
        string[] parts = header.Split(' ');
        if (parts.Length <= Fields)
        {
            return null;
        }

        HandshakeMessage message = new(parts[..Fields]);
        foreach (byte[] key in keys)
        {
            string expected = message.MacOf(key, hello);
            if (parts[Fields..].Any(mac => AreEqual(mac, expected)))
            {
                return (message, key);
            }
        }

        return null;
    }

    /// <summary>Returns the header for this message, with one MAC for each key.</summary>
    /// <inheritdoc cref="Verify"/>
    public string ToHeader(IEnumerable<byte[]> keys, HandshakeMessage? hello) =>
        string.Join(' ', keys.Select(key => MacOf(key, hello)).Prepend(Text));

    /// <summary>Returns the connecting side's response to this challenge.</summary>
    public byte[] ProofOf(byte[] key, HandshakeMessage hello) => Mac(key, $"proof\n{hello.Text}\n{Text}");

    private static bool AreEqual(string one, string other) =>
        CryptographicOperations.FixedTimeEquals(MemoryMarshal.AsBytes(one.AsSpan()), MemoryMarshal.AsBytes(other.AsSpan()));

    private static byte[] Mac(byte[] key, string text) => HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(text));

    private string MacOf(byte[] key, HandshakeMessage? hello) =>
        Convert.ToHexString(Mac(key, hello is null ? $"hello\n{Text}" : $"challenge\n{hello.Text}\n{Text}"));
}
